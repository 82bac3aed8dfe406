using System.Diagnostics;
using System.Net;
using System.Text;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli.Tests.Live;
using Quicksilver.Cli.Streams;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

[assembly: AssemblyFixture(typeof(LiveNode))]

namespace Quicksilver.Cli.Tests.Live;

/// <summary>What one run of <c>qs</c> printed and how it ended.</summary>
public sealed record QsRun(int Code, byte[] Bytes, string Errors)
{
    public string Output => Encoding.UTF8.GetString(Bytes);
}

/// <summary>A hub of one node in this process, which all tests share; each uses keyspaces of its own. Runs <c>qs</c> against it, in this process and as one of its own.</summary>
public sealed class LiveNode : IAsyncLifetime
{
    /// <summary>For a machine that others use, too.</summary>
    /// <summary>Seconds that a command may take where this machine is busy: its default is for people.</summary>
    public const string Patience = "60";

    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(90);

    private readonly TempDirectory _directory = new();
    private NodeHost? _node;
    private QuicksilverClient? _client;
    private string _gateway = "";
    private int _keyspaces;

    /// <summary>Of the HTTP API.</summary>
    public string Url { get; private set; } = "";

    /// <summary>For what a test only prepares or checks: each run of <c>qs</c> has to connect first.</summary>
    public IQuicksilverClient Client => _client!;

    public async ValueTask InitializeAsync()
    {
        var name = NodeId.Parse("hub-0");
        var settings = new NodeSettings
        {
            Role = NodeRole.Hub,
            NodeId = name,
            Region = RegionName.Parse("hub"),
            DataDirectory = _directory.Sub("data"),
            Ports = new(Ports.Free(), Ports.Free(), Ports.Free()),
            HubMembers = [new(name, new(IPAddress.Loopback, Ports.Free()))],
            HotRows = 20_000,
        };
        _gateway = settings.GatewayText;
        Url = $"http://127.0.0.1:{settings.Ports.Http}";
        _node = await NodeHost.StartAsync(settings, TimeProvider.System, logging => logging.SetMinimumLevel(LogLevel.None), CancellationToken.None);
        await Eventually.TrueAsync(() => _node.Status.RaftRole == RaftRole.Leader && !_node.Status.Cluster.IsNone, "a formed hub", CancellationToken.None);
        _client = new(new() { Deadline = Eventually.Deadline, Gateways = { _gateway } }, TimeProvider.System, NullLoggerFactory.Instance);
    }

    /// <summary>A new keyspace.</summary>
    public async Task<string> KeyspaceAsync()
    {
        var name = $"t{Interlocked.Increment(ref _keyspaces)}";
        await Client.Catalog.CreateAsync(name);
        return name;
    }

    public Task<QsRun> QsAsync(params string[] args) => QsAsync(Stream.Null, args);

    /// <param name="input">Standard input.</param>
    public async Task<QsRun> QsAsync(Stream input, params string[] args)
    {
        using var output = new MemoryStream();
        var (code, errors) = await QsAsync(new Surroundings(output, TextWriter.Null) { Input = () => input }, args);
        return new(code, output.ToArray(), errors);
    }

    internal async Task<(int Code, string Errors)> QsAsync(Surroundings around, params string[] args)
    {
        await using var errors = new StringWriter();
        var code = await QsCommand.RunAsync([args[0], "--gateway", _gateway, "--timeout", Patience, .. args[1..]], around with { Errors = errors }).WaitAsync(Longest);
        return (code, errors.ToString());
    }

    /// <summary>All rows as export writes them.</summary>
    public async Task<string> RowsAsync(string keyspace) => (await QsAsync("export", keyspace)).Output;

    /// <summary>Runs a script of bash in which <c>qs</c> is the executable of this build and talks to the node; ends it where it takes too long.</summary>
    public async Task<QsRun> ShellAsync(string script, CancellationToken stop)
    {
        var configuration = new DirectoryInfo(AppContext.BaseDirectory).Name;

        // Tests that run in the background are deaf to SIGINT, and so would be their children.
        var start = new ProcessStartInfo("env", ["--default-signal=INT", "bash", "-c", $"cd '{_directory.Sub("shell")}'; {script}"]) { RedirectStandardOutput = true, RedirectStandardError = true };
        Directory.CreateDirectory(_directory.Sub("shell"));
        start.Environment["PATH"] = $"{Repository.PathOf("artifacts", "bin", "Quicksilver.Cli", configuration)}:{start.Environment["PATH"]}";
        start.Environment[QsCommand.GatewayVariable] = _gateway;
        start.Environment["DOTNET_EnableDiagnostics"] = "0";
        using var process = Process.Start(start)!;
        using var output = new MemoryStream();
        var copied = process.StandardOutput.BaseStream.CopyToAsync(output, stop);
        var errors = process.StandardError.ReadToEndAsync(stop);
        try
        {
            await Task.WhenAll(copied, errors, process.WaitForExitAsync(stop)).WaitAsync(Longest, stop);
        }
        catch
        {
            process.Kill(entireProcessTree: true);
            throw;
        }

        return new(process.ExitCode, output.ToArray(), await errors);
    }

    public async ValueTask DisposeAsync()
    {
        if (_client is not null)
        {
            await _client.DisposeAsync();
        }

        if (_node is not null)
        {
            await _node.DisposeAsync();
        }

        _directory.Dispose();
    }
}
