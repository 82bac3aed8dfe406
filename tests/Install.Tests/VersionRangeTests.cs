using System.IO.Compression;
using System.Xml.Linq;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>
/// Goal: the packages work with the versions that an application has, and the programs ship the newest ones. Method: what the packages
/// ask for, and an application that uses them at both ends of the range.
/// </summary>
public sealed class VersionRangeTests(Installation installation)
{
    [Fact]
    public void Libraries_ask_for_the_oldest_versions()
    {
        var asked = Directory.GetFiles(installation.Packages, "*.nupkg").SelectMany(DependenciesOf)
            .Where(one => !one.Id.StartsWith("Quicksilver", StringComparison.Ordinal) && one.Id is not ("DotNext.Net.Cluster" or "RocksDB"))
            .ToList();

        Assert.Contains(("Microsoft.Orleans.Client", "10.2.2", "net11.0"), asked);
        Assert.All(asked, one => Assert.Equal(
            (one.Framework == "net8.0" ? Pin.All[one.Id].OldestOnNet8 : null) ?? Pin.All[one.Id].Oldest, one.Version));
    }

    /// <summary>A new dependency fails the restore of each application that references an older version of it.</summary>
    [Theory]
    [InlineData("Configuration")]
    [InlineData("FeatureManagement")]
    public void Settings_and_flags_depend_only_on_the_libraries_that_they_extend(string package) => Assert.All(
        DependenciesOf(Path.Combine(installation.Packages, $"Quicksilver.Orleans.{package}.{Release.Version}.nupkg")),
        one => Assert.Matches(@"^(Quicksilver|Microsoft\.Extensions|Microsoft\.FeatureManagement)\b", one.Id));

    /// <summary>Settings and flags bring these too.</summary>
    [Theory]
    [InlineData("net11.0", "")]
    [InlineData("net8.0", "Microsoft.Bcl.Memory System.Linq.AsyncEnumerable System.Text.Json")]
    public void Core_depends_only_on_the_listed_libraries(string framework, string additional) => Assert.Equal(
        $"Google.Protobuf Grpc.Net.Client Microsoft.Orleans.Serialization.Abstractions Newtonsoft.Json System.IO.Hashing {additional}"
            .Split(' ', StringSplitOptions.RemoveEmptyEntries).Order(),
        DependenciesOf(Path.Combine(installation.Packages, $"Quicksilver.Orleans.Core.{Release.Version}.nupkg"))
            .Where(one => one.Framework == framework && !one.Id.StartsWith("Microsoft.Extensions.", StringComparison.Ordinal))
            .Select(one => one.Id).Order());

    [Theory]
    [InlineData("Silo", "Quicksilver.Orleans.Silo")]
    [InlineData("Cli", "qs")]
    public void Programs_ship_the_newest_versions(string project, string program)
    {
        var configuration = new DirectoryInfo(AppContext.BaseDirectory).Name;
        var shipped = DependencyFile.PackagesOf(
            Repository.PathOf("artifacts", "bin", $"Quicksilver.{project}", configuration, $"{program}.deps.json"));

        Assert.Equal(Pin.Orleans.Newest, shipped["Microsoft.Orleans.Core"]);
        Assert.All(shipped.Where(one => Pin.All.ContainsKey(one.Key)), one => Assert.Equal(Pin.All[one.Key].Newest, one.Value));
    }

    /// <param name="hasHub">Whether the hub is in the process too. Its package needs a newer Orleans than the others.</param>
    [Theory(Explicit = true)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task Silo_with_a_client_a_replica_flags_and_the_dashboard_works(bool isNewest, bool hasHub)
    {
        await installation.PutAsync("everything");
        await installation.PutAsync("everything/sale", "on");
        using var project = OutsideProject.Copy(installation, "tests/Install.Tests/Programs/Everything");
        var references =
            from pin in Pin.All
            where isNewest && pin.Value.Oldest is not null && pin.Key != "Aspire.Hosting"
            select new XElement("PackageReference", new XAttribute("Include", pin.Key), new XAttribute("Version", pin.Value.Newest));
        new XElement("Project", new XElement("ItemGroup", references)).Save(project.Sub("Directory.Build.props"));
        Assert.DoesNotContain("QS100", await project.PublishAsync($"-p:HasHub={hasHub}", $"-p:OrleansVersion={Pin.Orleans.Oldest}"));

        var output = await installation.RunAsync(
            project.Sub("out/Everything"), project.Sub("out"), TestContext.Current.CancellationToken,
            $"--urls=http://127.0.0.1:{Ports.Free()}", $"--SiloPort={Ports.Free()}", $"--GatewayPort={Ports.Free()}",
            $"--Gateway={installation.Gateway}", $"--ConnectionStrings:quicksilver={installation.Http}");

        Assert.True(output.Contains("grain=on replica=on flag=True dashboard=OK"), output);
        Assert.True(!hasHub || output.Contains("grpc=Serving explorer=OK metrics=OK"), output);
        var used = DependencyFile.PackagesOf(project.Sub("out/Everything.deps.json"));
        Assert.All(
            ["Grpc.Net.Client", "Google.Protobuf", "Microsoft.FeatureManagement", "Microsoft.IdentityModel.JsonWebTokens"],
            id => Assert.Equal(isNewest ? Pin.All[id].Newest : Pin.All[id].Oldest, used[id]));
    }

    private static List<(string Id, string Version, string Framework)> DependenciesOf(string path)
    {
        using var package = ZipFile.OpenRead(path);
        using var specification = package.Entries.Single(entry => Path.GetExtension(entry.Name) == ".nuspec").Open();
        return
        [
            .. from one in XDocument.Load(specification).Descendants()
               where one.Name.LocalName == "dependency"
               select (one.Attribute("id")!.Value, one.Attribute("version")!.Value, one.Parent!.Attribute("targetFramework")!.Value),
        ];
    }
}
