using System.IO.Compression;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>
/// Goal: what is built can be installed and used by somebody who has not got this repository. Method: packages, a published node, programs and the tool
/// in a folder of their own.
/// </summary>
public sealed partial class InstallTests(Installation installation)
{
    private static readonly string[] Libraries =
        ["Aspire", "Client", "Cluster", "Configuration", "Core", "Dashboard", "FeatureManagement", "Hosting", "Replica", "Testing"];

    private const string Raft = "DotNext.Net.Cluster";

    /// <summary>What an application with a replica must not get: a web server, a silo, Raft and the export of metrics.</summary>
    private static readonly string[] ServerAssemblies = ["Orleans.Runtime", "DotNext", "OpenTelemetry", "Microsoft.AspNetCore.Hosting"];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public void Packages_have_documentation_symbols_and_true_metadata()
    {
        var version = XDocument.Load(Repository.PathOf("Directory.Build.props")).Descendants("VersionPrefix").Single().Value;
        Assert.Equal(
            Libraries.Append("Cli").Order().Select(name => $"Quicksilver.Orleans.{name}.{version}.nupkg"),
            Directory.GetFiles(installation.Packages, "*.nupkg").Select(path => Path.GetFileName(path)).Order());
        foreach (var library in Libraries)
        {
            var name = $"Quicksilver.Orleans.{library}";
            Assert.True(File.Exists(Path.Combine(installation.Packages, $"{name}.{version}.snupkg")), $"{name} has no symbols");
            using var package = ZipFile.OpenRead(Path.Combine(installation.Packages, $"{name}.{version}.nupkg"));
            Assert.NotNull(package.GetEntry("README.md"));
            using (var comments = package.GetEntry($"lib/net11.0/{name}.xml")!.Open())
            {
                Assert.NotEmpty(XDocument.Load(comments).Descendants("summary"));
            }

            using var specification = package.GetEntry($"{name}.nuspec")!.Open();
            var metadata = XDocument.Load(specification).Root!.Elements().Single(element => element.Name.LocalName == "metadata");
            string? Text(string element) => metadata.Elements().SingleOrDefault(child => child.Name.LocalName == element)?.Value;
            Assert.Equal("Apache-2.0", Text("license"));
            Assert.Contains("Quicksilver.Orleans", Text("description"), StringComparison.Ordinal);

            var dependencies = metadata.Descendants().Where(element => element.Name.LocalName == "dependency")
                .Select(element => (Id: (string)element.Attribute("id")!, Version: (string)element.Attribute("version")!)).ToList();
            var isSibling = dependencies.ToLookup(dependency => dependency.Id.StartsWith("Quicksilver", StringComparison.Ordinal));

            // Siblings use each other's internals, so only those of one version work together.
            Assert.True(library == "Core" || isSibling[true].Any(), $"{name} needs no sibling");
            Assert.All(
                isSibling[true],
                dependency => Assert.True(
                    dependency.Version == $"[{version}]"
                        && Libraries.Contains(dependency.Id["Quicksilver.Orleans.".Length..]), $"{name} needs {dependency}"));

            // An exact version would keep the application from updating what it shares with this package.
            // The exceptions: the hub uses private fields of DotNext, and a newer RocksDB may write files that a node cannot read.
            Assert.All(
                isSibling[false],
                dependency => Assert.Equal((dependency, dependency.Id is Raft or "RocksDB"), (dependency, dependency.Version.StartsWith('['))));
            Assert.True(
                library != "Hosting" || dependencies.Exists(dependency => dependency.Id == Raft), $"{name} does not need {Raft}");
        }
    }

    [Fact]
    public async Task Published_node_serves_with_one_native_library()
    {
        Assert.Single(Directory.GetFiles(installation.Node, "librocksdb*", SearchOption.AllDirectories));
        using var http = new HttpClient { BaseAddress = installation.Http };
        await Eventually.TrueAsync(
            async () => (await http.GetAsync(new Uri("/healthz/ready", UriKind.Relative), Stop)).IsSuccessStatusCode, "a ready region", Stop);
    }

    [Fact]
    public void Node_starts_on_a_later_major_version_of_the_runtime()
    {
        var settings = JsonNode.Parse(File.ReadAllText(Path.Combine(installation.Node, "Quicksilver.Orleans.Silo.runtimeconfig.json")))!;
        Assert.Equal("Major", (string?)settings["runtimeOptions"]!["rollForward"]);
    }

    [Fact]
    public Task Tool_installs_from_its_package_and_works() => installation.AssertToolWorksAsync(installation.Packages, "tool");

    [Fact]
    public async Task Application_with_the_client_package_writes_and_reads()
    {
        var program = await installation.BuildAsync("Client", Stop);
        var output = await installation.RunAsync(program, installation.Sub("Client"), Stop, installation.Gateway);
        var match = Line().Match(output);
        Assert.True(match.Success && match.Groups[1].Value == match.Groups[2].Value, output);
    }

    [Fact]
    public async Task Application_with_the_replica_package_reads_its_own_copy_without_server_assemblies()
    {
        var program = await installation.BuildAsync("Replica", Stop);
        var output = await installation.RunAsync(program, installation.Sub("Replica"), Stop, installation.Gateway, installation.Sub("Replica", "data"));
        Assert.Contains("here: on", output, StringComparison.Ordinal);

        var folder = Path.GetDirectoryName(program)!;
        Assert.DoesNotContain(
            Directory.GetFiles(folder, "*.dll").Select(path => Path.GetFileName(path)),
            file => Array.Exists(ServerAssemblies, name => file.StartsWith(name, StringComparison.Ordinal)));
        Assert.DoesNotContain("Microsoft.AspNetCore.App", await File.ReadAllTextAsync(program + ".runtimeconfig.json", Stop), StringComparison.Ordinal);
    }

    [Fact(Explicit = true)]
    public async Task Application_with_the_hosting_package_runs_a_cluster() =>
        await installation.AssertStartsAsync(await installation.BuildAsync("Node", Stop), installation.Sub("Node", "data"));

    [GeneratedRegex(@"^on at revision (\d+), written at (\d+)$")]
    private static partial Regex Line();
}
