using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Replication;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Simulation.Shards;

/// <summary>A replica node: the product's store, resolver, mover and copies. Its calls to other nodes are method calls, and it replicates when it is told to.</summary>
internal sealed class SimulatedNode : IValueSources, IDisposable
{
    /// <summary>In <see cref="Asked"/>, for the upstream.</summary>
    public const string Hub = "hub";

    private readonly SimulatedRegion _region;
    private readonly string _path;
    private readonly NodeStoreOptions _options;
    private readonly JumpingClock _clock = new();
    private DataDirectory _directory;
    private int _upstreamCalls;
    private int _behind;

    public SimulatedNode(SimulatedRegion region, string path, string name, long cacheBytes, int hotRows)
    {
        (_region, _path, Name) = (region, path, name);
        _options = StoreOptions.For(Id) with
        {
            Region = SimulatedRegion.Name, CacheBytes = cacheBytes, HotRows = hotRows, HasRaftLog = false, MinFreeDiskBytes = 1 << 20,
            FreeBytes = () => FreeBytes, Time = _clock,
        };
        Open();
    }

    private sealed class JumpingClock : TimeProvider
    {
        public int Seconds { get; set; }

        public override long GetTimestamp() => base.GetTimestamp() + (Seconds * TimestampFrequency);
    }

    public string Name { get; }

    /// <summary>Of its disk, which is low below 1 MiB. The store sees a change at once.</summary>
    public long FreeBytes
    {
        get;
        set
        {
            field = value;
            _clock.Seconds++;
        }
    } = long.MaxValue;

    public NodeId Id => NodeId.Parse(Name);

    public NodeStore Store { get; private set; }

    public ValueResolver Resolver { get; private set; }

    public ShardMover Mover { get; private set; }

    public ShardCopies Copies { get; private set; }

    public Reads Reads { get; private set; }

    public LogPosition Position => Store.Progress.Position;

    /// <summary>False if it answers no call.</summary>
    public bool IsUp { get; set; } = true;

    /// <summary>Its upstream; null for the hub.</summary>
    public SimulatedNode? Relay { get; set; }

    /// <summary>What the upstream understands of a request.</summary>
    public Func<GetManyRequest, GetManyRequest> OnRequest { get; set; } = request => request;

    /// <summary>Whom it has asked for values.</summary>
    public ConcurrentQueue<string> Asked { get; } = new();

    /// <summary>How often it was told that another node is ahead.</summary>
    public int TimesBehind => Volatile.Read(ref _behind);

    /// <summary>Awaited before each call, with the name of whom it is for.</summary>
    public Func<string, Task> BeforeCall { get; set; } = _ => Task.CompletedTask;

    /// <summary>Called while the answer is on its way back.</summary>
    public Action AfterCall { get; set; } = () => { };

    /// <summary>What becomes of the answer of an owner.</summary>
    public Func<string, FetchAnswer, FetchAnswer> OnAnswer { get; set; } = (_, answer) => answer;

    public ShardMap Map
    {
        get
        {
            using var view = Store.AcquireView();
            return Store.Shards.Of(view);
        }
    }

    [MemberNotNull(nameof(_directory), nameof(Store), nameof(Resolver), nameof(Mover), nameof(Copies), nameof(Reads))]
    private void Open()
    {
        _directory = DataDirectory.Take(_path);
        Store = NodeStore.Open(_directory, _options);
        Resolver = new(Store, this, _region.Time) { CatchUpLimit = _region.CatchUpLimit };
        Mover = new(Resolver, new(Store, () => _region.IsCutOff ? null : _region.Hub.Reads.Calls, _region.Time)) { StepBytes = 500 };
        Copies = new(Resolver, Mover, this);
        Reads = new(Store, Resolver, _region.Time);
        if (Store.Progress.HasStubs)
        {
            Store.Cache.Reopen();
        }
    }

    /// <param name="whileStopped">Is given the data directory.</param>
    public void Restart(Action<string>? whileStopped = null)
    {
        Dispose();
        whileStopped?.Invoke(_path);
        Open();
        IsUp = true;
    }

    /// <summary>The keys of <c>flags</c> whose rows are stubs, or those whose rows are not, without the rows of uploads.</summary>
    public List<string> Keys(bool stubs)
    {
        var keys = new List<string>();
        using var view = Store.AcquireView();
        using var rows = view.OpenRows(HubStore.Flags);
        for (var more = rows.Seek([]); more; more = rows.Next())
        {
            if (rows.Row.IsStub == stubs && (stubs || !(BulkKeys.IsPart(rows.Key) || rows.Key.SequenceEqual(BulkKeys.Last))))
            {
                keys.Add(Encoding.ASCII.GetString(rows.Key));
            }
        }

        return keys;
    }

    public bool CanPull(NodeStore source) =>
        (Store.Progress.Cluster.IsNone || Position.History == source.Progress.Position.History) && source.Progress.Oldest <= Position.Revision.Next;

    /// <summary>Applies the next records of another store as one batch.</summary>
    /// <param name="beforeCommit">Called while they are staged.</param>
    public void Pull(NodeStore source, int maxRecords = int.MaxValue, Action? beforeCommit = null)
    {
        var batch = new ApplyBatch(Store);
        batch.Begin();
        using (var view = source.AcquireView())
        {
            if (batch.Revision == Revision.None)
            {
                batch.Adopt(view.Progress.Cluster, view.Position.History);
            }

            using var log = view.OpenLog();
            for (var more = log.Seek(batch.Revision.Next); more && maxRecords-- > 0; more = log.Next())
            {
                batch.AppendVerified(log.Record);
            }
        }

        beforeCommit?.Invoke();
        batch.Commit();
    }

    public async Task InstallSnapshotAsync(NodeStore from)
    {
        using var source = new SnapshotSource(from.Options.Node, from, null, new(), _region.Time);
        var download = new SnapshotDownload(new(Id, SimulatedRegion.Name, $"{Name}:1"), Store, NullLogger.Instance);
        using var snapshot = await download.ReceiveAsync(source, from.Options.Node, isOfUse: null, CancellationToken.None);
        Store.Install(snapshot);
    }

    /// <summary>Leaves no record in the change log.</summary>
    public void TruncateLog() => Store.CutLog(Position.Revision.Next, CancellationToken.None);

    /// <summary>Takes steps of the mover until it is idle or blocked.</summary>
    public async Task<MoveResult> MoveAsync()
    {
        await Mover.AskForTableAsync(CancellationToken.None);
        for (var steps = 0; steps < 1_000; steps++)
        {
            if (await Mover.StepAsync(CancellationToken.None) is var result and not MoveResult.Working)
            {
                return result;
            }
        }

        throw new InvalidOperationException($"The mover of {Name} does not come to an end.");
    }

    public async ValueTask<FetchAnswer?> AskOwnerAsync(ShardCopy copy, FetchRequest request)
    {
        var owner = _region[copy.Node.Value];
        Asked.Enqueue(owner.Name);
        await BeforeCall(owner.Name);

        // In a cache-only region it would wait for a call further up on this stack.
        if (!owner.IsUp || (_region.IsSingleThreaded && owner._upstreamCalls > 0))
        {
            return null;
        }

        var answer = await owner.Copies.FetchAsync(copy.Shard, request);
        AfterCall();
        return owner.IsUp ? OnAnswer(owner.Name, answer) : null;
    }

    public async ValueTask<GetManyAnswer?> AskUpstreamAsync(KeyspaceId keyspace, GetManyRequest request)
    {
        Asked.Enqueue(Hub);
        _upstreamCalls++;
        try
        {
            await BeforeCall(Hub);
            var upstream = Relay?.Reads ?? (_region.IsCutOff ? null : _region.Hub.Reads);
            var answer = upstream is null
                ? null : await upstream.Calls.GetManyAsync(new(keyspace, 0), OnRequest(request), CancellationToken.None);
            AfterCall();
            return answer;
        }
        finally
        {
            _upstreamCalls--;
        }
    }

    public void KeepLinks(IEnumerable<NodeId> owners)
    {
    }

    public void OnBehind() => Interlocked.Increment(ref _behind);

    public void Dispose()
    {
        Store.Dispose();
        _directory.Dispose();
    }
}
