using System.Diagnostics;
using HdrHistogram;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Local;
using Quicksilver.Testing;

namespace Quicksilver.Copies;

/// <summary>A hub of one and some regions, as processes of one build, and the <c>qs</c> of that build.</summary>
internal sealed class ScaleCluster : IAsyncDisposable
{
    public const string Hub = "hub-0";
    public const string Keyspace = "rules";

    private static readonly TimeSpan Limit = TimeSpan.FromHours(3);

    private readonly string _qs;
    private readonly CancellationToken _stop;

    /// <param name="checkout">With the node and <c>qs</c> built in Release.</param>
    public ScaleCluster(string checkout, string directory, string[] regions, CancellationToken stop, bool hasTls = true)
    {
        (_qs, _stop) = (QsOf(checkout), stop);
        Nodes = LocalCluster.Create(
            new()
            {
                Hubs = 1, Regions = regions, Data = directory, Tls = hasTls, BasePort = Ports.FreeRange(4 * (regions.Length + 1)),
                Executable = Path.GetFullPath(Path.Combine(checkout, "artifacts/bin/Quicksilver.Silo/release/Quicksilver.Orleans.Silo")),
            },
            TimeProvider.System);
    }

    public LocalCluster Nodes { get; }

    public string Gateway => Nodes[Hub].Gateway;

    /// <summary>The command that a node is started under, such as that of a <see cref="MemoryGroup"/>.</summary>
    public Func<string, IEnumerable<string>> Under { get; init; } = static _ => [];

    private string? Certificate => Nodes[Hub].Certificate is null ? null : Nodes.Administrator;

    public static string QsOf(string checkout) => Path.GetFullPath(Path.Combine(checkout, "artifacts/bin/Quicksilver.Cli/release/qs"));

    /// <summary>In seconds.</summary>
    public static async Task<double> TimeAsync(Func<Task> work)
    {
        var start = TimeProvider.System.GetTimestamp();
        await work();
        return TimeProvider.System.GetElapsedTime(start).TotalSeconds;
    }

    /// <summary>Returns when the node is ready.</summary>
    public Task StartAsync(string node, string? upstream = null)
    {
        Start(node, upstream);
        return ReadyAsync(node);
    }

    public void Start(string node, string? upstream = null) =>
        Nodes.Start(node, [.. Under(node), .. upstream is null ? [] : new[] { "env", $"Quicksilver__Upstreams__0={upstream}" }]);

    public Task ReadyAsync(string node) => Nodes.ReadyAsync([node], Limit, _stop);

    /// <summary>Ends a node, and deletes its data.</summary>
    public async Task RemoveAsync(string node)
    {
        await Nodes.KillAsync(node, _stop);
        Directory.Delete(Nodes.DataOf(node), recursive: true);
    }

    public QuicksilverClient Connect(string node)
    {
        var options = new QuicksilverClientOptions { Deadline = TimeSpan.FromMinutes(1), Certificate = Certificate };
        options.Gateways.Add(Nodes[node].Gateway);
        return new(options, TimeProvider.System, NullLoggerFactory.Instance);
    }

    /// <summary>Throws <see cref="InvalidOperationException"/> if it fails.</summary>
    /// <param name="gateway">Null for that of the hub.</param>
    /// <param name="input">Writes its standard input.</param>
    public async Task QsAsync(string[] arguments, string? gateway = null, Action<Stream>? input = null, Task? killAfter = null)
    {
        var start = new ProcessStartInfo(_qs, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true };
        (start.Environment["QUICKSILVER_GATEWAY"], start.Environment["QUICKSILVER_CERTIFICATE"]) = (gateway ?? Gateway, Certificate);
        start.Environment["QUICKSILVER_LOGIN"] = "off";
        using var qs = Process.Start(start)!;
        var said = Task.WhenAll(qs.StandardOutput.ReadToEndAsync(_stop), qs.StandardError.ReadToEndAsync(_stop));
        var writing = Task.Run(() => input?.Invoke(qs.StandardInput.BaseStream), _stop);
        if (await Task.WhenAny(qs.WaitForExitAsync(_stop), killAfter ?? said) == killAfter)
        {
            qs.Kill();
            await said;
            return;
        }

        await qs.WaitForExitAsync(_stop);
        await (qs.ExitCode == 0 ? writing : throw new InvalidOperationException($"qs {arguments[0]} failed: {string.Concat(await said)}"));
    }

    /// <summary>Milliseconds of calls at a fixed rate, each from its intended start, until a task ends.</summary>
    public async Task<(double P50, double P99)> LatencyAsync(int rate, Func<long, Task> call, Task until)
    {
        var (times, calls, time) = (new LongHistogram(1, 100_000_000, 3), new List<Task>(), TimeProvider.System);
        var begin = time.GetTimestamp();
        async Task CallAsync(long i)
        {
            await call(i);
            lock (times)
            {
                times.RecordValue(Math.Clamp((long)(time.GetElapsedTime(begin).TotalMicroseconds - (i * 1e6 / rate)), 1, 100_000_000));
            }
        }

        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(1), time);
        for (long i = 0; !until.IsCompleted; await timer.WaitForNextTickAsync(_stop))
        {
            for (; i <= time.GetElapsedTime(begin).TotalSeconds * rate; i++)
            {
                calls.Add(CallAsync(i));
            }
        }

        await Task.WhenAll([until, .. calls]);
        return (times.GetValueAtPercentile(50) / 1e3, times.GetValueAtPercentile(99) / 1e3);
    }

    public static long BytesOf(string directory) =>
        new DirectoryInfo(directory).EnumerateFiles("*", SearchOption.AllDirectories).Sum(file => file.Exists ? file.Length : 0);

    public async ValueTask DisposeAsync()
    {
        foreach (var node in Nodes.Layout.Nodes.Where(node => Nodes.IsRunning(node.Node)))
        {
            await Nodes.KillAsync(node.Node, CancellationToken.None);
        }

        Directory.Delete(Nodes.Data, recursive: true);
    }
}
