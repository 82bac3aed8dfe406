using System.IO.Compression;
using System.Xml.Linq;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>
/// Goal: an inner assembly ships in one package, which brings all that the assembly needs. Method: the packages are compared with the
/// project files, because NuGet does not know what an inner assembly needs.
/// </summary>
public sealed class PackageContentTests(Installation installation)
{
    private const string Prefix = "Quicksilver.Orleans.";

    private static readonly Dictionary<string, XDocument> s_projects = Directory.GetDirectories(Repository.PathOf("src"))
        .SelectMany(folder => Directory.GetFiles(folder, "*.csproj"))
        .ToDictionary(FolderOf, XDocument.Load);

    private static readonly Dictionary<string, string> s_packageOfInner = (
        from project in s_projects
        from inner in project.Value.Descendants("Contains").SelectMany(list => list.Value.Split(';'))
        select KeyValuePair.Create(inner, project.Key)).ToDictionary();

    public static TheoryData<string> InnerAssemblies => [.. s_packageOfInner.Keys];

    [Fact]
    public void Each_library_that_is_no_package_is_in_one() => Assert.Equal(
        s_projects
            .Where(project => project.Value.Descendants("IsPackable").Any(flag => flag.Value == "false"))
            .Where(project => !project.Value.Descendants("OutputType").Any())
            .Select(project => project.Key).Order(),
        s_packageOfInner.Keys.Order());

    [Theory]
    [MemberData(nameof(InnerAssemblies))]
    public void Inner_assembly_and_its_symbols_are_only_in_their_package(string inner)
    {
        var package = $"{Prefix}{s_packageOfInner[inner]}.{Release.Version}";

        Assert.Equal([package], PackagesWith("*.nupkg", $"lib/net11.0/{Prefix}{inner}.dll"));
        Assert.Equal([package], PackagesWith("*.snupkg", $"lib/net11.0/{Prefix}{inner}.pdb"));
    }

    [Theory]
    [MemberData(nameof(InnerAssemblies))]
    public void Package_brings_each_dependency_of_its_inner_assembly(string inner)
    {
        var project = s_projects[inner];
        var libraries = project.Descendants("PackageReference").Concat(project.Descendants("FrameworkReference"))
            .Where(reference => (string?)reference.Attribute("PrivateAssets") != "all")
            .Select(reference => reference.Attribute("Include")!.Value);
        var siblings = project.Descendants("ProjectReference")
            .Select(reference => FolderOf(reference.Attribute("Include")!.Value))
            .Select(name => Prefix + s_packageOfInner.GetValueOrDefault(name, name));

        Assert.Empty(libraries.Concat(siblings).Except(BroughtBy(Prefix + s_packageOfInner[inner])));
    }

    [Fact]
    public void No_package_asks_for_an_inner_assembly() => Assert.Empty(
        Directory.GetFiles(installation.Packages, "*.nupkg").SelectMany(AskedBy).Intersect(s_packageOfInner.Keys.Select(name => Prefix + name)));

    private static string FolderOf(string project) => Path.GetFileName(Path.GetDirectoryName(project))!;

    /// <summary>The packages and the shared frameworks that a package names.</summary>
    private static List<string> AskedBy(string path)
    {
        using var package = ZipFile.OpenRead(path);
        using var specification = package.Entries.Single(entry => Path.GetExtension(entry.Name) == ".nuspec").Open();
        return
        [
            .. from one in XDocument.Load(specification).Descendants()
               where one.Name.LocalName is "dependency" or "frameworkReference"
               select (one.Attribute("id") ?? one.Attribute("name"))!.Value,
        ];
    }

    /// <summary>The package itself, and all that it and its siblings ask for.</summary>
    private IEnumerable<string> BroughtBy(string id) => id.StartsWith(Prefix, StringComparison.Ordinal)
        ? AskedBy(Path.Combine(installation.Packages, $"{id}.{Release.Version}.nupkg")).SelectMany(BroughtBy).Append(id)
        : [id];

    private IEnumerable<string?> PackagesWith(string pattern, string entry) => Directory.GetFiles(installation.Packages, pattern)
        .Where(path =>
        {
            using var package = ZipFile.OpenRead(path);
            return package.GetEntry(entry) is not null;
        })
        .Select(Path.GetFileNameWithoutExtension);
}
