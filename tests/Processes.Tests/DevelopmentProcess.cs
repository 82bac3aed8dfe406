using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>The development cluster as a process, on ports and in a directory of its own; can be killed and started again.</summary>
public sealed class DevelopmentProcess : IAsyncDisposable
{
    private const string Silo = "Quicksilver.Silo";
    private const string Executable = "Quicksilver.Orleans.Silo";

    private readonly int _gateway = Ports.FreeRange(3);
    private readonly int _http = Ports.FreeRange(3);
    private readonly int _silo = Ports.FreeRange(3);
    private readonly int _raft = Ports.Free();
    private readonly int _dashboard = Ports.Free();
    private ChildProcess? _process;

    public TempDirectory Directory { get; } = new();

    public ChildProcess Process => _process!;

    /// <summary>If set, it is the build for Windows, with the default data directory.</summary>
    public Wine? Wine { get; init; }

    /// <summary>The path of another build's node; null for this build's.</summary>
    public string? Program { get; init; }

    /// <summary>What it prints before the directory of each node.</summary>
    public string DataPrefix => Wine is null ? Directory.Sub("data") + "/" : @".quicksilver\";

    private IEnumerable<string> Arguments =>
    [
        $"--Quicksilver:Development:GatewayPort={_gateway}",
        $"--Quicksilver:Development:HttpPort={_http}",
        $"--Quicksilver:Development:SiloPort={_silo}",
        $"--Quicksilver:Development:RaftPort={_raft}",
        $"--Quicksilver:Development:DashboardPort={_dashboard}",
    ];

    /// <summary>Gateway of a region: hub, eu or us.</summary>
    public string Gateway(string region) => $"127.0.0.1:{_gateway + Offset(region)}";

    public Uri Http(string region) => new($"http://127.0.0.1:{_http + Offset(region)}");

    public string Dashboard => $"127.0.0.1:{_dashboard}";

    public static ChildProcess StartSilo(IEnumerable<string> args, IReadOnlyDictionary<string, string>? environment = null) =>
        ChildProcess.Start(Silo, Executable, args, environment);

    /// <summary>Starts it, where it does not run.</summary>
    public async Task StartAsync(CancellationToken stop, IReadOnlyDictionary<string, string>? environment = null)
    {
        if (_process is { HasExited: false })
        {
            return;
        }

        string[] args = [$"--Quicksilver:Development:DataDirectory={Directory.Sub("data")}", .. Arguments];
        _process = Wine?.Start(Executable, Arguments) ?? (Program is null ? StartSilo(args, environment) : ChildProcess.StartFile(Program, args));

        // The last line it says, so that all of them are there.
        await _process.WaitForOutputAsync("Ctrl-C stops it; the data stays.", stop);
    }

    /// <summary>After its end: the next start makes a new cluster.</summary>
    public void DeleteData() => System.IO.Directory.Delete(Directory.Sub("data"), recursive: true);

    public QuicksilverClient Connect(string region, TimeSpan deadline)
    {
        var options = new QuicksilverClientOptions { Deadline = deadline };
        options.Gateways.Add(Gateway(region));
        return new(options, TimeProvider.System, NullLoggerFactory.Instance);
    }

    private static int Offset(string region) => region switch { "hub" => 0, "eu" => 1, "us" => 2, _ => throw new ArgumentException(region) };

    public async ValueTask DisposeAsync()
    {
        if (_process is not null)
        {
            await _process.DisposeAsync();
        }

        Directory.Dispose();
    }
}
