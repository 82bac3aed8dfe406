using System.Collections.Concurrent;
using System.Globalization;
using System.Security.Cryptography;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>Random values, which do not compress. They are written once, in the order of their keys, as by an import. Reads are thread-safe.</summary>
internal sealed class BulkValues(HostRun run, long bytes) : IAsyncDisposable
{
    public const int ValueBytes = 16 << 10;

    /// <summary>No node of eu lags by more than this while they are written.</summary>
    public const int MaxLagBytes = 32 << 20;

    /// <summary>So few that 1.5 GiB are more records than a new node reads from the log: it takes a snapshot.</summary>
    private const int ValuesPerCommit = 8;
    private const int Writers = 16;
    private const string Mark = "bulk/written";

    private readonly ConcurrentDictionary<Host, Lazy<QuicksilverClient>> _clients = new();
    private readonly byte[][] _written = new byte[bytes / ValueBytes][];

    public int Count => _written.Length;

    /// <summary>The first quarter of the values was written before this revision.</summary>
    public Revision QuarterWritten { get; private set; }

    public async Task WriteAsync()
    {
        const int Step = MaxLagBytes / 4 / ValueBytes;
        var start = TimeProvider.System.GetTimestamp();
        await using var client = Connect(run.Cluster.Hubs, Limits.GiveUp);
        var keyspace = client.Keyspace(HostCluster.Keyspace);
        for (var done = 0; done < Count; done += Step)
        {
            var end = Math.Min(Count, done + Step);
            await Parallel.ForEachAsync(
                Enumerable.Range(done, end - done).Chunk(ValuesPerCommit), new ParallelOptions { MaxDegreeOfParallelism = Writers, CancellationToken = run.Stop },
                async (numbers, stop) => await keyspace.CommitAsync([], Array.ConvertAll(numbers, NewPut), cancellation: stop));
            var mark = await keyspace.PutAsync(Mark, $"{end}", cancellation: run.Stop);
            QuarterWritten = done < Count / 4 ? mark.Revision : QuarterWritten;
            await ReplicatedAsync(end - (3 * Step));
        }

        await ReplicatedAsync(Count);
        run.Journal.Say($"wrote {bytes >> 20} MiB in {Journal.Text(TimeProvider.System.GetElapsedTime(start))}");
    }

    private Mutation NewPut(int number)
    {
        var value = RandomNumberGenerator.GetBytes(ValueBytes);
        _written[number] = SHA256.HashData(value);
        return Mutation.Put(KeyOf(number), value);
    }

    private Task ReplicatedAsync(int count) => count <= 0 ? Task.CompletedTask : Task.WhenAll(run.Find(ShardedRegion.Name).Select(node =>
    {
        HostAnswer? last = null;
        return Poll.UntilAsync(
            async () => (last = await run.Cluster.Http.GetAsync(node, $"/v1/{HostCluster.Keyspace}?key={Mark}&consistency=eventual", Limits.Call)).IsOk
                && last.Json.GetProperty("entries").EnumerateArray()
                    .Sum(entry => int.Parse(entry.GetProperty("value").GetString()!, CultureInfo.InvariantCulture)) >= count,
            $"{node} to have {count} values", Limits.GiveUp, () => last, run.Stop);
    }));

    /// <summary>One local read at a node. Throws for an answer that is wrong. A number from <see cref="Count"/> on is a key that does not exist.</summary>
    /// <returns>Why there is no answer; null if there is one.</returns>
    public async Task<QuicksilverException?> ReadAsync(Host node, IReadOnlyList<int> numbers)
    {
        var client = _clients.GetOrAdd(node, _ => new(() => Connect([node], Limits.LocalRead))).Value;
        IReadOnlyList<Entry?> entries;
        try
        {
            entries = await client.Keyspace(HostCluster.Keyspace).GetManyAsync([.. numbers.Select(KeyOf)], ReadOptions.Eventual, run.Stop);
        }
        catch (QuicksilverException e)
        {
            return e;
        }

        foreach (var (number, entry) in numbers.Zip(entries))
        {
            Assert.True(
                number < Count ? entry is not null && SHA256.HashData(entry.Value.Span).AsSpan().SequenceEqual(_written[number]) : entry is null,
                $"{node} has {(entry is null ? "no" : "a wrong")} value for {KeyOf(number)}.");
        }

        return null;
    }

    private static Key KeyOf(int number) => string.Create(CultureInfo.InvariantCulture, $"bulk/{number:D6}");

    private QuicksilverClient Connect(IReadOnlyList<Host> nodes, TimeSpan deadline)
    {
        var options = new QuicksilverClientOptions { Certificate = run.Cluster.Certificate, FollowLeader = nodes.Count > 1, Deadline = deadline };
        foreach (var node in nodes)
        {
            options.Gateways.Add(node.Gateway);
        }

        return new(options, TimeProvider.System, NullLoggerFactory.Instance);
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(_clients.Values.Select(client => client.Value.DisposeAsync().AsTask()));
}
