using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests.Table.Callers;

/// <summary>An embedded replica whose only upstream is the node. It starts with its first call, unless it was filled before.</summary>
internal sealed class EmbeddedCaller : SdkCaller
{
    private readonly NodeAddress _at;
    private readonly TcpProxy _network;
    private readonly QuicksilverReplica _replica;
    private readonly Lazy<Task> _started;

    public EmbeddedCaller(NodeAddress at, Identity identity, Node node, string directory)
        : this(at, new TcpProxy(at.Gateway), network => Create(network, identity, node, directory))
    {
    }

    private EmbeddedCaller(NodeAddress at, TcpProxy network, Func<TcpProxy, QuicksilverReplica> create)
        : this(at, network, create(network))
    {
    }

    private EmbeddedCaller(NodeAddress at, TcpProxy network, QuicksilverReplica replica)
        : base(replica)
    {
        (_at, _network, _replica) = (at, network, replica);
        _started = new(() => replica.StartAsync(Stop));
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static QuicksilverReplica Create(TcpProxy network, Identity identity, Node node, string directory)
    {
        var name = $"{identity.Name}-{TableCluster.NameOf(node)}";
        var options = new QuicksilverReplicaOptions
        {
            HotRows = LiveCluster.HotRows,
            NodeId = name, Region = "apps", DataDirectory = Path.Combine(directory, name), Upstreams = { network.Address },
            Keyspaces = { Rows.Data, Staging.Keyspace }, Certificate = identity.CertificateFile, Deadline = TableCluster.Deadline,
            StartTimeout = TimeSpan.Zero,
        };
        return new(options, TimeProvider.System, NullLoggerFactory.Instance);
    }

    /// <summary>Takes its first data from the hub, and then changes to the node.</summary>
    public async Task FillAsync(NodeAddress hub, LogPosition position)
    {
        _network.Target = hub.Gateway;
        await _started.Value;
        await LevelAsync(position);
        if (hub != _at)
        {
            _network.Target = _at.Gateway;
            _network.Cut();
        }
    }

    public Task LevelAsync(LogPosition position) => Eventually.TrueAsync(
        () => _replica.Status is { State: "pulling" } status && status.Position.Covers(position), "an embedded replica that has caught up", Stop,
        found: () => $"{_replica.Status?.Node}: {_replica.Status?.State} at {_replica.Status?.Position}");

    protected override async ValueTask<IKeyspace> OpenAsync(string keyspace)
    {
        await _started.Value;
        return _replica.Keyspace(keyspace);
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await _network.DisposeAsync();
    }
}
