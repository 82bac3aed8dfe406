using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>
/// Goal: the folder list stays the architecture. Method: what the compiled assemblies and the project files refer to.
/// </summary>
public sealed class ArrowTests
{
    /// <summary>The projects directly below each project. It may also use what lies below those.</summary>
    private static readonly Dictionary<string, string[]> Arrows = new()
    {
        ["Core"] = [],
        ["Configuration"] = ["Core"],
        ["FeatureManagement"] = ["Configuration"],
        ["Client"] = ["Core"],
        ["Aspire"] = ["Core"],
        ["Model"] = ["Core"],
        ["Storage"] = ["Model"],
        ["Sequencing"] = ["Storage"],
        ["Replication"] = ["Storage"],
        ["Cluster"] = ["Client", "Model"],
        ["Api"] = ["Cluster", "FeatureManagement"],
        ["Dashboard"] = ["Api"],
        ["Cli"] = ["Dashboard"],
        ["Operator"] = ["Cli"],
        ["Replica"] = ["Cluster", "Replication"],
        ["Grains"] = ["Replica", "Sequencing"],
        ["Hosting"] = ["Grains", "Dashboard"],
        ["Silo"] = ["Hosting"],
        ["TestServer"] = ["Hosting"],
    };

    /// <summary>Package assemblies that only these projects may use.</summary>
    private static readonly Dictionary<string, string[]> Owners = new()
    {
        ["RocksDbSharp"] = ["Storage"],
        ["DotNext"] = ["Sequencing"],
        ["KubernetesClient"] = ["Operator"],
        ["Orleans.Runtime"] = ["Grains", "Hosting"],
        ["Orleans.Core"] = ["Client", "Cluster", "Replica", "Grains", "Hosting", "Cli", "Silo"],
    };

    public static TheoryData<string> Projects => [.. Arrows.Keys];

    [Theory]
    [MemberData(nameof(Projects))]
    public void A_project_refers_only_to_those_below_it(string project) => Assert.Empty(UsedBy(project).Except(Below(project)));

    [Theory]
    [MemberData(nameof(Projects))]
    public void Internals_are_open_only_to_projects_above_that_use_the_project(string project)
    {
        var friends = Load(project).GetCustomAttributes<InternalsVisibleToAttribute>().Select(friend => friend.AssemblyName).ToHashSet();
        Assert.DoesNotContain(Arrows.Keys, other => friends.Contains(AssemblyOf(other)) && !UsedBy(other).Contains(project));
    }

    /// <summary>A public type keeps the namespace that the manual shows.</summary>
    [Theory]
    [MemberData(nameof(Projects))]
    public void An_internal_type_has_the_namespace_of_its_project(string project)
    {
        var own = project == "TestServer" ? "Testing" : project;
        var misplaced =
            from file in Directory.EnumerateFiles(Repository.PathOf("src", project), "*.cs", SearchOption.AllDirectories)
            where Path.GetFileName(Path.GetDirectoryName(file)) != "Net8" // It has types that later versions of .NET have.
            let text = File.ReadAllText(file)
            where Regex.IsMatch(text, "^internal ", RegexOptions.Multiline)
            where !Regex.IsMatch(text, $@"^namespace Quicksilver\.{own}[.;]", RegexOptions.Multiline)
            select Path.GetRelativePath(Repository.Root, file);
        Assert.Empty(misplaced);
    }

    /// <summary>The packages have a list of their public API, which an analyzer checks.</summary>
    [Theory]
    [MemberData(nameof(Projects))]
    public void A_project_without_a_list_of_its_API_has_no_public_type(string project) => Assert.True(
        File.Exists(Repository.PathOf("src", project, "PublicAPI.Shipped.txt"))
        || Load(project).GetExportedTypes().All(type => type.Namespace?.StartsWith("OrleansCodeGen", StringComparison.Ordinal) != false));

    [Fact]
    public void Core_uses_only_the_attributes_of_Orleans() => Assert.Equal(
        ["Orleans.Serialization.Abstractions"],
        Load("Core").GetReferencedAssemblies().Select(one => one.Name!).Where(name => name.StartsWith("Orleans", StringComparison.Ordinal)));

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

    private static IEnumerable<string> Below(string project) => Arrows[project].SelectMany(lower => Below(lower).Append(lower));

    private static IEnumerable<string> UsedBy(string project) =>
        Arrows.Keys.IntersectBy(Load(project).GetReferencedAssemblies().Select(reference => reference.Name), AssemblyOf);

    private static string AssemblyOf(string project) => project switch
    {
        "Cli" => "qs",
        "Operator" => "quicksilver-operator",
        "TestServer" => "Quicksilver.Orleans.Testing",
        _ => $"Quicksilver.Orleans.{project}",
    };

    private static Assembly Load(string project) => Assembly.LoadFrom(Path.Combine(
        project == "Aspire"
            ? Repository.PathOf("artifacts", "bin", "Quicksilver.Aspire", new DirectoryInfo(AppContext.BaseDirectory).Name)
            : AppContext.BaseDirectory,
        $"{AssemblyOf(project)}.dll"));
}
