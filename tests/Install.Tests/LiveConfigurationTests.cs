using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>Goal: five lines give an application live settings and flags. Method: it is built from the packages, for .NET 8 too, and runs on .NET 11.</summary>
public sealed class LiveConfigurationTests(Installation installation)
{
    [Fact]
    public async Task Setting_and_flag_change_in_a_running_application()
    {
        var stop = TestContext.Current.CancellationToken;
        var folder = Directory.CreateDirectory(installation.Sub("Live")).FullName;
        foreach (var file in Directory.GetFiles(Repository.PathOf("tests", "Install.Tests", "Programs", "Live")))
        {
            File.Copy(file, Path.Combine(folder, Path.GetFileName(file)));
        }

        using var http = new HttpClient { BaseAddress = installation.Http };
        await installation.PutAsync("shop", "");
        await installation.PutAsync("flags", "");
        await installation.PutAsync("shop/base/Title", "Shop");
        await installation.DotnetAsync(folder, stop, "build");
        var output = Path.Combine(folder, "bin", "Debug");
        Assert.Equal(
            ["Orleans.Serialization.Abstractions.dll"], Directory.GetFiles(Path.Combine(output, "net8.0"), "Orleans*").Select(Path.GetFileName));

        // The application keeps the parts of its framework, except for those that Core needs from a later version.
        var newer = DependencyFile.PackagesOf(Path.Combine(output, "net8.0", "Live.deps.json"))
            .Where(package => package.Key != "Newtonsoft.Json" && Version.Parse(package.Value).Major > 8);
        Assert.Equal(
            ["Microsoft.Bcl.Memory", "System.IO.Pipelines", "System.Linq.AsyncEnumerable", "System.Text.Encodings.Web", "System.Text.Json"],
            newer.Select(package => package.Key).Order());

        var url = $"http://127.0.0.1:{Ports.Free()}";
        await using var app = ChildProcess.StartFile(
            "dotnet", [Path.Combine(output, "net11.0", "Live.dll"), $"--urls={url}", $"--ConnectionStrings:quicksilver={installation.Http}"], directory: folder);
        await app.WaitForOutputAsync("Application started", stop);
        Assert.Equal("Shop False", await http.GetStringAsync(url, stop));
        await installation.PutAsync("shop/prod/Title", "Sale");
        await installation.PutAsync("flags/checkout", "on");
        await Eventually.TrueAsync(async () => await http.GetStringAsync(url, stop) == "Sale True", "the new setting and flag", stop);
    }
}
