using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests.Search;

/// <summary>Five nodes with real Raft, sockets and disks, of which some are a hub; with a client and an operator.</summary>
internal sealed class SearchHub : IAsyncDisposable
{
    private static readonly TimeSpan ElectionTimeout = TimeSpan.FromMilliseconds(300);
    private static readonly KeyspaceId Keyspace = new(1);

    private readonly TempDirectory _directory = new();
    private readonly ConcurrentQueue<string> _acknowledged = new();
    private readonly HubMembers _hub;
    private readonly Commands _commands;
    private IReadOnlyList<HubMember> _configured = [];
    private int _writes;

    public SearchHub(RaftLogOptions options, bool isSilent, SearchLog log)
    {
        Network = new(isSilent);
        Traps = new(Network, log);
        _hub = HubMembers.Empty(new() { RaftLog = options }, ElectionTimeout);
        _hub.Reaches = (from, to) => Network.Reaches(from, to) && Network.Reaches(to, from);
        _commands = new(_hub.LogTime);
        Nodes = [.. Enumerable.Range(0, 5).Select(i => NewNode(NodeId.Parse($"hub-{i}"), log))];
    }

    public SearchNetwork Network { get; }

    public Traps Traps { get; }

    public IReadOnlyList<SearchNode> Nodes { get; }

    /// <summary>Of nodes that believe that they lead, the one with the highest term.</summary>
    public SearchNode? Leader => Nodes
        .Select(node => (Node: node, Leadership: node.Engine?.Raft.Leadership))
        .Where(seen => seen.Leadership is { IsLeader: true })
        .OrderByDescending(seen => seen.Leadership!.Term.Value)
        .Select(seen => seen.Node)
        .FirstOrDefault();

    /// <summary>The newest membership that any node has applied.</summary>
    public HubConfiguration Applied => Nodes.Where(node => node.HasVotes).Select(node => node.Applied).MaxBy(applied => applied.AsOf.Value)!;

    private SearchNode NewNode(NodeId name, SearchLog log)
    {
        var member = new HubMembers.Member(name, _directory.Sub(name.Value))
        {
            Link = (endpoint, stream) => Network.Wrap(name, Nodes.First(node => node.Address.Endpoint.Equals(endpoint)).Name, stream),
        };
        _hub.Members.Add(member);
        return new(_hub, member, new(name, new(IPAddress.Loopback, Ports.Free())), Traps.OnAppend, log);
    }

    public async Task FormAsync(int size, CancellationToken stop)
    {
        _configured = [.. Nodes.Take(size).Select(node => node.Address)];
        Nodes.Take(size).ToList().ForEach(Start);
        await Eventually.TrueAsync(() => Nodes.Take(size).All(node => node.Engine is not null && node.Store?.Progress.Cluster.IsNone == false), "a new hub", stop);
        await _hub.CommitAsync([_commands.Create("search")], stop);
        _configured = [.. Nodes.Select(node => node.Address)];
    }

    public void Start(SearchNode node) => node.Start(() => _configured);

    /// <summary>One attempt of a new write. True if it was acknowledged.</summary>
    public async Task<bool> TryWriteAsync(CancellationToken stop)
    {
        var key = $"k{_writes++}";
        var outcomes = await AtLeaderAsync(async (leader, limit) => await leader.Sequencer.CommitAsync([_commands.Put(Keyspace, key, "value")], limit), stop);
        if (outcomes is not [{ Kind: CommitKind.Committed }])
        {
            return false;
        }

        _acknowledged.Enqueue(key);
        return true;
    }

    /// <summary>One attempt of a membership change. True if it was done.</summary>
    public async Task<bool> TryChangeAsync(Func<HubEngine, CancellationToken, Task<string?>> change, CancellationToken stop) =>
        await AtLeaderAsync(async (leader, limit) => await change(leader, limit) is null, stop);

    private async Task<T?> AtLeaderAsync<T>(Func<HubEngine, CancellationToken, Task<T>> call, CancellationToken stop)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(3 * ElectionTimeout);
        try
        {
            return Leader?.Engine is { } engine ? await call(engine, limit.Token) : default;
        }
        catch (Exception e) when (e is not OutOfMemoryException && !stop.IsCancellationRequested)
        {
            // The leader was replaced or killed, or has no majority.
            return default;
        }
    }

    /// <summary>The acknowledged writes that a store lacks.</summary>
    public List<string> MissingIn(NodeStore store)
    {
        using var view = store.AcquireView();
        return [.. _acknowledged.Where(key => !Has(view, key))];
    }

    private static bool Has(View view, string key)
    {
        using var row = view.Get(Keyspace, Encoding.ASCII.GetBytes(key));
        return row.Found;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(Nodes.Select(node => node.KillAsync()));
        await _hub.DisposeAsync();
        _directory.Dispose();
    }
}
