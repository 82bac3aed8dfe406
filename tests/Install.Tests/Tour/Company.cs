using System.Diagnostics;
using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests.Tour;

/// <summary>A company that has downloaded a release: its files, the authorities of its systems, and its running programs.</summary>
internal sealed partial class Company : IAsyncDisposable
{
    private readonly TempDirectory _folder = new();
    private readonly Dictionary<string, string> _variables = [];
    private readonly Dictionary<string, ChildProcess> _running = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public Company() => Operator = new(_folder.Path, _variables);

    public Manual Manual { get; } = new();

    /// <summary>The terminal of the person who runs the cluster.</summary>
    public Terminal Operator { get; }

    /// <summary>The folder with the packages of the release.</summary>
    public string Packages { get; private set; } = "";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public string PathOf(string file) => _folder.Sub(file);

    /// <param name="authorities">Files of certificates that the systems trust, beside the public ones.</param>
    public async Task InstallAsync(Installation installation, Release release, params string[] authorities)
    {
        foreach (var (archive, folder) in new[] { ("quicksilver-node", "opt/quicksilver"), ("qs", "opt/qs") })
        {
            var file = await release.PathOfAsync($"{archive}-{Release.Version}-{Release.Platform}.tar.gz");
            await installation.RunAsync(
                "tar", Directory.CreateDirectory(PathOf(folder)).FullName, Stop, "xzf", file, "--strip-components=1");
        }

        var known = Environment.GetEnvironmentVariable("SSL_CERT_FILE") ?? "/etc/ssl/certs/ca-certificates.crt";
        await File.WriteAllLinesAsync(PathOf("system.pem"), authorities.Append(known).Where(File.Exists).Select(File.ReadAllText), Stop);
        installation.LinkRestoredPackages("tour-restored");
        Packages = await release.PathOfAsync("packages");
        _variables["SSL_CERT_FILE"] = _variables["CURL_CA_BUNDLE"] = PathOf("system.pem");
        _variables["PATH"] = $"{PathOf("opt/qs")}:{Environment.GetEnvironmentVariable("PATH")}";
        _variables["NUGET_PACKAGES"] = installation.Sub("tour-restored");
        _variables["RestoreAdditionalProjectSources"] = Packages;
        _variables["MSBUILDDISABLENODEREUSE"] = "1";
    }

    /// <summary>Copies a sample, which then uses the packages of the release in place of the projects.</summary>
    public void CopySample(string name)
    {
        FileTree.Copy(Repository.PathOf("samples", name), PathOf($"samples/{name}"));
        var (file, pins) = (PathOf($"samples/{name}/{name}.csproj"), File.ReadAllText(Repository.PathOf("Directory.Packages.props")));
        var project = UnversionedPackage().Replace(File.ReadAllText(file), package =>
        {
            var version = Regex.Match(pins, $@"""{package.Groups[1]}"" (Version=""[^""]+"")").Groups[1];
            return $"""<PackageReference Include="{package.Groups[1]}" {version} />""";
        });
        project = OwnProject().Replace(project, $"""<PackageReference Include="Quicksilver.Orleans.$1" Version="{Release.Version}" />""");
        File.WriteAllText(file, project);
        File.WriteAllText(PathOf("samples/Directory.Build.props"), """
            <Project>
              <PropertyGroup>
                <TargetFramework>net11.0</TargetFramework>
                <Nullable>enable</Nullable>
                <ImplicitUsings>enable</ImplicitUsings>
              </PropertyGroup>
            </Project>
            """);
    }

    /// <summary>A terminal that has nothing of what the operator has exported.</summary>
    public Terminal OpenTerminal(string folder = "", params (string Name, string Value)[] variables)
    {
        var all = new Dictionary<string, string>(_variables);
        Array.ForEach(variables, variable => all[variable.Name] = variable.Value);
        return new(Directory.CreateDirectory(PathOf(folder)).FullName, all);
    }

    /// <summary>Keeps a program running until it is killed or the tour ends, and waits until it prints a text.</summary>
    public Task KeepAsync(string name, ChildProcess process, string text)
    {
        _running.Add(name, process);
        return process.WaitForOutputAsync(text, Stop);
    }

    public async Task KillAsync(params string[] names)
    {
        foreach (var name in names)
        {
            _running.Remove(name, out var removed);
            await using var process = removed!;
            await File.AppendAllTextAsync(PathOf($"{name}.log"), process.Output + process.Errors, CancellationToken.None);
            if (!process.HasExited)
            {
                // A program under "dotnet run" is a child of it.
                using var tree = Process.GetProcessById(process.Id);
                tree.Kill(entireProcessTree: true);
            }
        }
    }

    public async Task<string> GetAsync(string url)
    {
        using var response = await _http.GetAsync(Manual.Localize(url), Stop);
        return await response.Content.ReadAsStringAsync(Stop);
    }

    /// <summary>Waits until a page of an application has a text.</summary>
    public Task SeeAsync(string url, string text)
    {
        var page = "";
        return Eventually.TrueAsync(
            async () => (page = await GetAsync(url)).Contains(text, StringComparison.Ordinal), $"'{text}' at {url}", Stop,
            found: () => page);
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync([.. _running.Keys]);
        _http.Dispose();
        _folder.Dispose();
    }

    [GeneratedRegex("""<PackageReference Include="([^"]+)" />""")]
    private static partial Regex UnversionedPackage();

    [GeneratedRegex("""<ProjectReference Include="../../src/(\w+)/[^"]+" />""")]
    private static partial Regex OwnProject();
}
