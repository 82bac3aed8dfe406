using System.Text;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Simulation.Shards;

/// <param name="Value">Null unless the row was found.</param>
internal sealed record Row(string Key, RowState State, Revision Revision = default, string? Value = null);

internal sealed record Answer(ReadStatus Status, LogPosition Position, List<Row> Rows, string? Problem)
{
    public IEnumerable<string?> Values => Rows.Select(row => row.Value);
}

/// <summary>The product's read path over one store, for the keyspace <c>flags</c>. No read waits for a session's revision, or is forwarded.</summary>
internal sealed class Reads : IHubReader, ILogClock
{
    public static readonly ReadRequirement Eventual = new(ReadConsistency.Eventual, default, default, false);

    /// <param name="resolver">Null on the hub.</param>
    private readonly NodeStore _store;

    public Reads(NodeStore store, ValueResolver? resolver, TimeProvider time)
    {
        _store = store;
        var node = new NodeContext(store.Options.Node, resolver is null ? NodeRole.Hub : NodeRole.Replica, SimulatedRegion.Name, "", [], store, this) { Values = resolver };
        var reads = new ReadHandler(node, this, new() { MaxWait = TimeSpan.Zero }, time);
        Calls = new(node, reads, new(node, reads, new(), time), history: null!, commits: null!);
    }

    public NodeCalls Calls { get; }

    LogTime ILogClock.Now => default;

    TimeSpan? ILogClock.Age => null;

    public Task<Answer> GetAsync(params string[] keys) => GetAsync(keys, Eventual);

    /// <summary>Reads all pages of a scan.</summary>
    public async Task ScanAllAsync(string prefix, int pageRows)
    {
        Payload cursor = default;
        do
        {
            var request = new ScanRequest(Eventual, new(Encoding.ASCII.GetBytes(prefix)), default, default, pageRows, cursor);
            var answer = await Calls.ScanAsync(HubStore.Flags, request, CancellationToken.None);
            Assert.Equal(ReadStatus.Ok, answer.Status);
            cursor = answer.Cursor;
        }
        while (cursor.Length > 0);
    }

    public async Task<Answer> GetAsync(string[] keys, ReadRequirement requirement, bool mayDefer = false, byte hops = 0)
    {
        var request = new GetManyRequest(requirement, ReadBlocks.PackKeys(Array.ConvertAll(keys, key => Key.From(key)))) { MayDefer = mayDefer, Hops = hops };
        var answer = await Calls.GetManyAsync(new(HubStore.Flags, 0), request, CancellationToken.None);
        return new(answer.Status, answer.Context.Position, answer.Status == ReadStatus.Ok ? Unpack(answer.Rows, keys) : [], answer.Problem);
    }

    public async Task<Answer> ScanAsync(int limit, ReadRequirement requirement)
    {
        var answer = await Calls.ScanAsync(HubStore.Flags, new(requirement, default, default, default, limit, default), CancellationToken.None);
        return new(answer.Status, answer.Context.Position, answer.Status == ReadStatus.Ok ? Unpack(answer.Rows, keys: null) : [], answer.Problem);
    }

    /// <param name="keys">Null for a scan.</param>
    private static List<Row> Unpack(Payload block, string[]? keys)
    {
        var reader = new ByteReader(block.Span);
        var rows = new List<Row>();
        for (var count = reader.ReadVarint(); rows.Count < count;)
        {
            scoped RowContent row;
            var (key, state) = keys is null ? (Encoding.ASCII.GetString(ReadBlocks.ReadScanned(ref reader, out row)), RowState.Found) : (keys[rows.Count], ReadBlocks.ReadRow(ref reader, out row));
            rows.Add(state == RowState.Found ? new(key, state, row.Revision, Encoding.ASCII.GetString(row.Value)) : new(key, state));
        }

        return rows;
    }

    ValueTask<Revision?> IHubReader.ReadBarrierAsync(CancellationToken cancellation) => new(_store.Progress.Position.Revision);

    ValueTask<TAnswer?> IHubReader.ForwardAsync<TAnswer>(Func<IGrainFactory, CancellationToken, ValueTask<TAnswer>> call, CancellationToken cancellation)
        where TAnswer : class => default;
}
