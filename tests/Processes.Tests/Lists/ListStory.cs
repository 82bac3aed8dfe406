using System.Collections.Concurrent;
using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;
using Quicksilver.Testing;
using Quicksilver.Testing.Checkers;

namespace Quicksilver.Processes.Tests;

/// <summary>One list, with the processes of a job and of readers (<c>tests/SteadyWriter</c>), and all that they report.</summary>
internal sealed class ListStory(ProcessCluster cluster, string keyspace, VersionedList list) : IAsyncDisposable
{
    public const string FirstPart = "first", LastPart = "last";

    private readonly Dictionary<string, ChildProcess> _readers = [];
    private readonly ConcurrentQueue<ListRead> _otherReads = [];
    private readonly Dictionary<string, Task> _ownReaders = [];
    private readonly CancellationTokenSource _end = CancellationTokenSource.CreateLinkedTokenSource(Stop);
    private ChildProcess? _job;
    private int _version;

    /// <summary>Where the job connects; by default at the first hub member.</summary>
    public string JobGateway { get; init; } = cluster.Nodes["hub-0"].Gateway;

    /// <summary>The keyspace that the job writes, if the readers have another one.</summary>
    public string? Written { get; init; }

    public List<ListWrite> Writes { get; } = [];

    public List<ListRead> Reads => [.. _otherReads, .. _readers.SelectMany(reader => ReadsOf(reader.Key, reader.Value))];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void StartReader(string node) => _readers.Add(node, Start("--list-reader", cluster.Nodes[node].Gateway, keyspace));

    /// <summary>Starts a reader in this process.</summary>
    public void StartReader(string name, IQuicksilverClient client) => _ownReaders.Add(
        name,
        new ListReading(
            client.Keyspace(keyspace), list, read => _otherReads.Enqueue(read with { Reader = $"{name} {read.Reader}" }), _end.Token)
            .RunAsync());

    /// <summary>Kills the process of a reader, and starts another.</summary>
    public async Task KillReaderAsync(string node)
    {
        _readers.Remove(node, out var reader);
        await reader!.KillAsync(Stop);
        ReadsOf($"{node} (process {reader.Id})", reader).ForEach(_otherReads.Enqueue);
        await reader.DisposeAsync();
        StartReader(node);
    }

    /// <summary>Lets the job start on the next version, and waits until it holds.</summary>
    /// <param name="hold"><see cref="FirstPart"/>, <see cref="LastPart"/>, or null if the job is not to hold.</param>
    public async Task BeginAsync(string? hold, int deadlineSeconds = 120)
    {
        _job ??= Start("--list-job", JobGateway, Written ?? keyspace);
        await _job.Input.WriteLineAsync($"{++_version} {hold ?? "never"} {deadlineSeconds}");
        await UntilAsync(
            () => hold is null || _job.Output.Contains($"held {_version}.", StringComparison.Ordinal)
                || (FindEnd() is { } end ? throw new InvalidOperationException($"The job has not held: {end}") : false),
            "the upload");
    }

    /// <summary>Lets a job continue that holds.</summary>
    public Task ReleaseAsync() => _job!.Input.WriteLineAsync();

    /// <summary>Waits for the outcome that the job reports.</summary>
    public async Task<ListWrite> EndAsync()
    {
        await UntilAsync(() => FindEnd() is not null, "the outcome of the job");
        var words = FindEnd()!.Split(' ');
        TestContext.Current.TestOutputHelper?.WriteLine(FindEnd()!);
        Writes.Add(new(_version, Enum.Parse<WriteOutcome>(words[2]), new(long.Parse(words[3], CultureInfo.InvariantCulture))));
        return Writes[^1];
    }

    /// <summary>Writes the next version without a fault.</summary>
    public async Task<ListWrite> WriteAsync()
    {
        await BeginAsync(hold: null);
        Assert.Equal(WriteOutcome.Committed, (await EndAsync()).Outcome);
        return Writes[^1];
    }

    /// <param name="outcome">What must be true of its version; null if the job has reported that itself.</param>
    public async Task KillJobAsync(WriteOutcome? outcome)
    {
        await _job!.KillAsync(Stop);
        await _job.DisposeAsync();
        _job = null;
        Writes.AddRange(outcome is { } known ? [new(_version, known)] : []);
    }

    /// <summary>The list as the hub has it now.</summary>
    public async Task<ListRead> ReadAsync()
    {
        await using var hub = cluster.Connect(ChildProcess.Limit);
        var read = await ListReading.GetAsync(hub.Keyspace(keyspace), list, ReadOptions.Linearizable, Stop);
        _otherReads.Enqueue(read with { Reader = "the hub" });
        return read;
    }

    /// <summary>Waits until each reader has this version in each of its ways. Fails at once if a reader has seen a mixture.</summary>
    public Task ReachAsync(int version)
    {
        var ways = _readers.Keys.Concat(_ownReaders.Keys).SelectMany(reader => ListReading.Ways.Select(way => $"{reader} {way}")).ToList();
        return UntilAsync(() => Behind().Count == 0, $"version {version} at all readers", () => string.Join(", ", Behind()));

        List<string> Behind()
        {
            var reads = Reads;
            Assert.Empty(ListChecks.Whole(reads));
            return ways.FindAll(way => reads.FindLast(read => read.Reader == way)?.Version != version);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await Task.WhenAll(_ownReaders.Values)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        foreach (var process in _readers.Values.Append(_job).OfType<ChildProcess>())
        {
            await process.DisposeAsync();
        }

        _end.Dispose();
    }

    private static List<ListRead> ReadsOf(string reader, ChildProcess process) =>
    [
        .. process.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split(' ', 4)).Select(words =>
            new ListRead(
                $"{reader} {words[0]}", int.Parse(words[1], CultureInfo.InvariantCulture),
                new(long.Parse(words[2], CultureInfo.InvariantCulture)), words[3] is "" ? null : words[3])),
    ];

    private string? FindEnd() =>
        Array.Find(_job!.Output.Split('\n'), line => line.StartsWith($"ended {_version} ", StringComparison.Ordinal));

    private ChildProcess Start(string role, string gateway, string name) => ChildProcess.Start(
        "SteadyWriter", "SteadyWriter", [role, gateway, name, $"{list.Keys}", $"{list.ValueBytes}", cluster.Certificate ?? ""]);

    private Task UntilAsync(Func<bool> condition, string what, Func<object?>? found = null) => Eventually.TrueAsync(
        async () =>
        {
            await Task.WhenAll(_ownReaders.Values.Where(reader => reader.IsCompleted));
            Assert.All(_readers.Values.Append(_job), process => Assert.False(process?.HasExited ?? false, process?.Errors));
            return condition();
        },
        what, Stop, ChildProcess.Limit, found);
}
