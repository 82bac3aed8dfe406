using System.Net.NetworkInformation;
using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>
/// Goal: an Aspire app host runs a seeded hub for its applications. Method: an app host outside of the repository, built from the packages and
/// started without dashboard and telemetry. Its SDK is large, so only this test downloads it.
/// </summary>
public sealed class AspireTests(Installation installation)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory(Explicit = true)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task App_host_starts_a_seeded_hub_before_its_application_and_leaves_nothing(bool isNewest)
    {
        Needs.Program("curl", "curl");
        var version = isNewest ? Pin.All["Aspire.Hosting"].Newest : Pin.All["Aspire.Hosting"].Oldest;
        var sdks = $$"""{ "msbuild-sdks": { "Aspire.AppHost.Sdk": "{{version}}" } }""";
        await Task.WhenAll(
            installation.PackNodeToolAsync(), RestoreAspireAsync(sdks), isNewest ? InstallCliAsync(version!) : Task.CompletedTask);
        var folder = Directory.CreateDirectory(installation.Sub("AppHost"));
        folder.Delete(recursive: true);
        folder.Create();
        await File.WriteAllTextAsync(installation.Sub("AppHost", "global.json"), sdks, Stop);
        var host = await installation.BuildAsync("AppHost", Stop);
        Assert.Equal(version, DependencyFile.PackagesOf($"{host}.deps.json")["Aspire.Hosting"]);
        var temporary = Directory.CreateDirectory(installation.Sub("t")).FullName;
        var output = await installation.RunAsync(
            "env", installation.Sub("AppHost"), Stop, $"TMPDIR={temporary}", "ASPIRE_DASHBOARD_TELEMETRY_OPTOUT=true",
            "ASPIRE_VERSION_CHECK_DISABLED=true", "Logging__LogLevel__Default=Debug", host);

        Assert.True(output.Contains("web saw: Tea", StringComparison.Ordinal) && output.Contains("flags: OK", StringComparison.Ordinal), output);

        // Aspire's orchestrator stops the node after the app host has ended.
        var port = new Uri(Regex.Match(output, @"connection: (http://127\.0\.0\.1:\d+)").Groups[1].Value).Port;
        await Eventually.TrueAsync(
            () => IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().All(listener => listener.Port != port), "the end of the node", Stop);
        Assert.Empty(Directory.GetDirectories(temporary, "quicksilver-aspire-*"));
    }

    /// <summary>From version 17 on, an app host gets its orchestrator from Aspire's command line tool.</summary>
    private async Task InstallCliAsync(string version)
    {
        using var folder = new TempDirectory();
        await using var install = ChildProcess.StartFile(
            "dotnet", ["tool", "install", "Aspire.Cli", "--version", version, "--tool-path", installation.Sub("aspire")],
            new Dictionary<string, string> { ["DOTNET_CLI_TELEMETRY_OPTOUT"] = "1" }, folder.Path);
        Assert.True(await install.WaitAsync(Stop) == 0, install.Errors);
    }

    /// <summary>From the sources of this machine into its package folder: the installation itself downloads nothing.</summary>
    private async Task RestoreAspireAsync(string sdks)
    {
        using var folder = new TempDirectory();
        await File.WriteAllTextAsync(folder.Sub("global.json"), sdks, Stop);
        File.Copy(Repository.PathOf("tests", "Install.Tests", "Programs", "AppHost", "AppHost.csproj"), folder.Sub("AppHost.csproj"));
        await using var restore = ChildProcess.StartFile(
            "dotnet", ["restore", "-p:OnlyAspire=true", "--disable-build-servers"], new Dictionary<string, string> { ["DOTNET_CLI_TELEMETRY_OPTOUT"] = "1" }, folder.Path);
        Assert.True(await restore.WaitAsync(Stop) == 0, restore.Output);
        installation.LinkRestoredPackages();
    }
}
