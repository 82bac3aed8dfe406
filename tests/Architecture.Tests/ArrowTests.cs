using System.Reflection;
using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>
/// Goal: the folder list stays the architecture. Method: what the compiled assemblies and the project files refer to.
/// </summary>
public sealed class ArrowTests
{
    /// <summary>Project -> the projects it may use beside Common. Everything else is an arrow that points the wrong way.</summary>
    private static readonly Dictionary<string, string[]> Arrows = new()
    {
        ["Common"] = [],
        ["Configuration"] = [],
        ["Flags"] = [],
        ["FeatureManagement"] = ["Configuration", "Flags"],
        ["Model"] = [],
        ["Contracts"] = ["Model"],
        ["Policies"] = ["Model"],
        ["Storage"] = ["Policies", "Model"],
        ["Sequencing"] = ["Storage", "Policies", "Model"],
        ["Replication"] = ["Storage", "Model"],
        ["Client"] = ["Contracts", "Model"],
        ["Api"] = ["Client", "Contracts", "Flags", "Policies", "Model"],
        ["Dashboard"] = ["Api", "Client", "Contracts", "Flags", "Policies", "Model"],
        ["Replica"] = ["Client", "Contracts", "Storage", "Replication", "Policies", "Model"],
        ["Grains"] = ["Replica", "Contracts", "Storage", "Sequencing", "Replication", "Policies", "Model"],
        ["Hosting"] = ["Api", "Dashboard", "Grains", "Replica", "Client", "Contracts", "Storage", "Sequencing", "Replication", "Policies", "Model"],
        ["Cli"] = ["Client", "Contracts", "Api", "Dashboard", "Flags", "Policies", "Model"],
        ["Operator"] = ["Cli", "Client", "Contracts", "Model"],
        ["Silo"] = ["Hosting"],
        ["Aspire"] = [],
        ["TestServer"] = ["Hosting", "Client", "Contracts", "Sequencing", "Model"],
    };

    /// <summary>Package assemblies that only these projects may use.</summary>
    private static readonly Dictionary<string, string[]> Owners = new()
    {
        ["RocksDbSharp"] = ["Storage"],
        ["DotNext"] = ["Sequencing"],
        ["KubernetesClient"] = ["Operator"],
        ["Orleans.Runtime"] = ["Grains", "Hosting"],
        ["Orleans.Core"] = ["Contracts", "Client", "Replica", "Grains", "Hosting", "Cli", "Silo"],
    };

    public static TheoryData<string> Projects => [.. Arrows.Keys];

    [Theory]
    [MemberData(nameof(Projects))]
    public void A_project_refers_only_to_those_below_it(string project)
    {
        var referred = Load(project).GetReferencedAssemblies()
            .Select(reference => reference.Name!)
            .Where(name => name.StartsWith("Quicksilver.Orleans.", StringComparison.Ordinal))
            .Select(name => name["Quicksilver.Orleans.".Length..]);
        Assert.Empty(referred.Except([.. Arrows[project], "Common"]));
    }

    /// <summary>The list has the older files. Only remove lines from it.</summary>
    [Fact]
    public void A_new_file_is_not_in_the_namespace_of_a_higher_project()
    {
        var misplaced =
            from project in Arrows.Keys
            where project != "Common" // It shares the namespace of Model.
            from file in Directory.EnumerateFiles(Repository.PathOf("src", project), "*.cs", SearchOption.AllDirectories)
            let owner = Regex.Match(File.ReadAllText(file), @"^namespace Quicksilver\.(\w+)", RegexOptions.Multiline).Groups[1].Value
            where Arrows.TryGetValue(owner, out var below) && below.Contains(project)
            select Path.GetRelativePath(Repository.Root, file).Replace('\\', '/');
        Assert.Empty(misplaced.Except(File.ReadAllLines(Repository.PathOf("tests", "Architecture.Tests", "higher-namespaces.txt"))));
    }

    [Fact]
    public void Common_has_no_public_type_and_needs_no_package()
    {
        Assert.Empty(Load("Common").GetExportedTypes());
        Assert.All(Load("Common").GetReferencedAssemblies(), reference => Assert.Matches(@"^(System|Microsoft\.Win32)\.", reference.Name));
    }

    /// <summary>An application may use Semver 2, which version 3 cannot replace.</summary>
    [Fact]
    public void Only_the_tool_depends_on_semver() => Assert.Equal(
        ["Quicksilver.Cli.csproj"],
        Directory.EnumerateFiles(Repository.PathOf("src"), "*.csproj", SearchOption.AllDirectories)
            .Where(file => File.ReadAllText(file).Contains("\"Semver\"", StringComparison.Ordinal)).Select(Path.GetFileName));

    /// <summary>A handler decides on trust and proxies. They are for a machine that joins, for outside issuers, and for nodes.</summary>
    [Fact]
    public void Only_three_files_make_http_handlers() => Assert.Equal(
        ["HubHttp.cs", "IssuerClient.cs", "NodeHttp.cs"],
        Directory.EnumerateFiles(Repository.PathOf("src"), "*.cs", SearchOption.AllDirectories)
            .Where(file => Regex.IsMatch(File.ReadAllText(file), @"SocketsHttpHandler|HttpClientHandler|new HttpClient(\(\)|\s)"))
            .Select(file => Path.GetFileName(file))
            .Where(name => name != "ProxyErrors.cs") // It wraps the handlers of both, and makes none.
            .Order());

    [Theory]
    [MemberData(nameof(Projects))]
    public void A_package_is_used_only_by_the_project_that_wraps_it(string project)
    {
        var foreign =
            from reference in Load(project).GetReferencedAssemblies()
            from owner in Owners
            where reference.Name == owner.Key || reference.Name!.StartsWith(owner.Key + ".", StringComparison.Ordinal)
            where !owner.Value.Contains(project) && reference.Name != "Orleans.Core.Abstractions"
            select reference.Name;
        Assert.Empty(foreign);
    }

    [Fact]
    public void Every_project_of_the_source_tree_is_known_here()
    {
        var found = Directory.GetDirectories(Repository.PathOf("src")).Select(Path.GetFileName).Order();
        Assert.Equal(Arrows.Keys.Order(), found);
    }

    [Fact]
    public void Engines_do_not_see_the_orleans_runtime()
    {
        foreach (var engine in new[] { "Storage", "Sequencing", "Replication" })
        {
            Assert.DoesNotContain(
                Load(engine).GetReferencedAssemblies(),
                reference => reference.Name!.StartsWith("Orleans.Runtime", StringComparison.Ordinal) || reference.Name == "Orleans.Core");
        }
    }

    [Fact]
    public void Every_package_version_is_exact()
    {
        var versions = System.Xml.Linq.XDocument.Load(Repository.PathOf("Directory.Packages.props")).Descendants("PackageVersion")
            .Where(version => (string?)version.Attribute("Include") is not null).ToList();
        Assert.NotEmpty(versions);
        Assert.All(versions, version => Assert.Matches(@"^\[[^,\]]+\]$", (string)version.Attribute("Version")!));
    }

    private static Assembly Load(string project) =>
        Assembly.LoadFrom(Path.Combine(AppContext.BaseDirectory, project switch
        {
            "Cli" => "qs.dll",
            "Operator" => "quicksilver-operator.dll",
            "Aspire" => Repository.PathOf("artifacts", "bin", "Quicksilver.Aspire", new DirectoryInfo(AppContext.BaseDirectory).Name, "Quicksilver.Orleans.Aspire.dll"),
            "TestServer" => "Quicksilver.Orleans.Testing.dll",
            _ => $"Quicksilver.Orleans.{project}.dll",
        }));
}
