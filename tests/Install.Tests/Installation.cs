using Quicksilver.Testing;

// Made once; the classes use it at the same time.
[assembly: AssemblyFixture(typeof(Quicksilver.Install.Tests.Installation))]

namespace Quicksilver.Install.Tests;

/// <summary>
/// This build as a user gets it, in a folder outside of the repository: a folder of packages, and a published node that runs as a development cluster.
/// Nothing is compiled again: what the tests were built with is packed and published.
/// </summary>
public sealed class Installation : IAsyncLifetime
{
    private static readonly string s_configuration = new DirectoryInfo(AppContext.BaseDirectory).Name == "debug" ? "Debug" : "Release";

    private readonly TempDirectory _folder = new();
    private readonly int _gateway = Ports.FreeRange(3);
    private readonly int _http = Ports.FreeRange(3);
    private ChildProcess? _node;
    private Task<string>? _nodeTool;
    private object? _gate;

    /// <summary>Gateway of the region eu.</summary>
    public string Gateway => $"127.0.0.1:{_gateway + 1}";

    public Uri Http => new($"http://127.0.0.1:{_http + 1}");

    public Uri HttpOfUs => new($"http://127.0.0.1:{_http + 2}");

    public string Node => Sub("node");

    public string Packages => Sub("packages");

    public string Sub(params string[] parts) => Path.Combine([_folder.Path, .. parts]);

    public async ValueTask InitializeAsync()
    {
        var stop = TestContext.Current.CancellationToken;
        Directory.CreateDirectory(Packages);
        Directory.CreateDirectory(Sub("node-tool"));

        // Only the local packages, and what this build was restored with: nothing is downloaded.
        await File.WriteAllTextAsync(
            Sub("nuget.config"),
            """<configuration><packageSources><clear /><add key="local" value="packages" /><add key="tool" value="node-tool" /></packageSources></configuration>""", stop);
        LinkRestoredPackages();
        await DotnetAsync(_folder.Path, stop, "publish", Repository.PathOf("src", "Silo"), "--no-build", "-c", s_configuration, "-o", Node);
        _node = StartCluster(Path.Combine(Node, "Quicksilver.Orleans.Silo"), Sub("data"), _gateway, _http);
        await DotnetAsync(_folder.Path, stop, "pack", Repository.PathOf("Quicksilver.Orleans.sln"), "--no-build", "-c", s_configuration, "-o", Packages, "-p:PackNodeTool=false");
        await _node.WaitForOutputAsync("Quicksilver development cluster is ready", stop);
    }

    /// <summary>Packs the node as a tool, once, into a source of this installation; returns the package. For soak tests: it is slow.</summary>
    public async Task<string> PackNodeToolAsync()
    {
        await LazyInitializer.EnsureInitialized(ref _nodeTool, ref _gate, () => DotnetAsync(
            _folder.Path, CancellationToken.None, "pack", Repository.PathOf("src", "Silo"), "--no-build", "-c", s_configuration, "-o", Sub("node-tool")));
        return Directory.GetFiles(Sub("node-tool")).Single();
    }

    /// <summary>Starts a development cluster: a hub, and the regions eu and us on the next ports.</summary>
    public ChildProcess StartCluster(string program, string data, int gateway, int http) => ChildProcess.StartFile(
        program,
        [
            $"--Quicksilver:Development:DataDirectory={data}", $"--Quicksilver:Development:GatewayPort={gateway}",
            $"--Quicksilver:Development:HttpPort={http}", $"--Quicksilver:Development:SiloPort={Ports.FreeRange(3)}",
            $"--Quicksilver:Development:RaftPort={Ports.Free()}", $"--Quicksilver:Development:DashboardPort={Ports.Free()}",
        ],
        directory: _folder.Path);

    /// <summary>Fails where a program does not start a development cluster of its own, or does not stop in order.</summary>
    public async Task AssertStartsAsync(string program, string data)
    {
        var stop = TestContext.Current.CancellationToken;
        await using var cluster = StartCluster(program, data, Ports.FreeRange(3), Ports.FreeRange(3));
        await cluster.WaitForOutputAsync("Quicksilver development cluster is ready", stop);
        Assert.Equal(0, await cluster.SignalAsync(15, stop));
    }

    /// <summary>Fails where <c>qs</c> cannot be installed from a folder of packages, or does not work with the cluster.</summary>
    /// <param name="name">Of the folder of the tool, and of the keyspace that it creates.</param>
    public async Task AssertToolWorksAsync(string packages, string name)
    {
        var stop = TestContext.Current.CancellationToken;
        await DotnetAsync(Sub(), stop, "tool", "install", "Quicksilver.Orleans.Cli", "--tool-path", name, "--source", packages);

        Task<string> QsAsync(params string[] args) => RunAsync(Sub(name, "qs"), Sub(), stop, [.. args, "--gateway", Gateway, "--timeout", "60"]);
        await QsAsync("keyspace", "create", name);
        await QsAsync("put", name, "checkout", "on");
        Assert.Equal("on", await QsAsync("get", name, "checkout"));
        Assert.Contains("eu-0", await QsAsync("status"), StringComparison.Ordinal);
    }

    /// <summary>
    /// A package folder of its own for what is restored here, with links to everything that is restored already but an earlier build of this product:
    /// NuGet takes a package of the same version from there and does not look at a newer one.
    /// </summary>
    public void LinkRestoredPackages(string folder = "restored")
    {
        var restored = Environment.GetEnvironmentVariable("NUGET_PACKAGES")
            ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");
        Directory.CreateDirectory(Sub(folder));
        foreach (var package in Directory.GetDirectories(restored).Where(path => !Path.GetFileName(path).StartsWith("quicksilver", StringComparison.Ordinal)))
        {
            var link = Sub(folder, Path.GetFileName(package));
            if (!Path.Exists(link))
            {
                Directory.CreateSymbolicLink(link, package);
            }
        }
    }

    /// <summary>Clones the repository, also if it belongs to another user, from whom git does not clone by itself.</summary>
    public async Task CloneAsync(string folder)
    {
        var stop = TestContext.Current.CancellationToken;
        Needs.Program("git", "git");
        Assert.SkipUnless(Path.Exists(Repository.PathOf(".git")), "This needs a clone of the repository (git clone), not an archive.");
        var settings = Sub($"{folder}.gitconfig");
        await File.WriteAllTextAsync(settings, "[safe]\n\tdirectory = *\n", stop);
        var origin = new Uri(Repository.Root).AbsoluteUri;
        await RunAsync("env", Sub(), stop, $"GIT_CONFIG_GLOBAL={settings}", "git", "clone", "--quiet", "--depth", "1", origin, folder);
    }

    /// <summary>Runs <c>dotnet</c>; fails with what it printed.</summary>
    public Task<string> DotnetAsync(string directory, CancellationToken stop, params string[] args) => RunAsync("dotnet", directory, stop, args);

    /// <summary>Runs a program to its end and returns its standard output; fails with all that it printed where the exit code is not 0.</summary>
    public async Task<string> RunAsync(string program, string directory, CancellationToken stop, params string[] args)
    {
        await using var process = Start(program, directory, args);

        // In a clone, to pack is to compile all of it.
        var code = await process.WaitAsync(stop, TimeSpan.FromMinutes(15));
        Assert.True(code == 0, $"{program} {string.Join(' ', args)} ended with {code}:\n{process.Output}\n{process.Errors}");
        return process.Output.Trim();
    }

    /// <summary>Starts a program with the package folder of this installation.</summary>
    public ChildProcess Start(string program, string directory, params string[] args) => ChildProcess.StartFile(
        program, args,
        new Dictionary<string, string>
        {
            ["NUGET_PACKAGES"] = Sub("restored"), ["DOTNET_NOLOGO"] = "1", ["DOTNET_CLI_TELEMETRY_OPTOUT"] = "1",
            ["MSBUILDDISABLENODEREUSE"] = "1", ["ASPIRE_CLI_TELEMETRY_OPTOUT"] = "true", ["ASPIRE_HOME"] = Sub("aspire-home"),
        },
        directory);

    /// <summary>Sets a key, or creates a keyspace if the path has no key.</summary>
    public async Task PutAsync(string path, string value = "")
    {
        using var http = new HttpClient { BaseAddress = Http };
        (await http.PutAsync($"/v1/{path}", new StringContent(value), TestContext.Current.CancellationToken)).EnsureSuccessStatusCode();
    }

    /// <summary>Builds a program of the folder Programs against the packages; returns its executable.</summary>
    public async Task<string> BuildAsync(string program, CancellationToken stop)
    {
        var folder = Sub(program);
        Directory.CreateDirectory(folder);
        foreach (var file in Directory.GetFiles(Repository.PathOf("tests", "Install.Tests", "Programs", program)))
        {
            File.Copy(file, Path.Combine(folder, Path.GetFileName(file)));
        }

        await DotnetAsync(folder, stop, "build", "-c", "Release", "-o", "bin");
        return Path.Combine(folder, "bin", program);
    }

    public async ValueTask DisposeAsync()
    {
        if (_node is not null)
        {
            await _node.DisposeAsync();
        }

        _folder.Dispose();
    }
}
