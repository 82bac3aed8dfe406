using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>A node's parts for joining, and their two loops: one follows the hub's members, and one renews the certificate.</summary>
internal sealed class NodeJoining : IAsyncDisposable
{
    private readonly NodeSettings _settings;
    private readonly NodeContext _node;
    private readonly HubEngine? _engine;
    private readonly LocalLink _link;
    private readonly IKeyspace _rows;
    private readonly CertificateRenewal? _renewal;
    private readonly BackgroundLoop _following;
    private readonly BackgroundLoop _renewing;
    private readonly HubFollower? _follower;
    private readonly NameWatch? _names;
    private string? _renewedHistory;

    /// <param name="engine">Null on a replica.</param>
    public NodeJoining(
        NodeSettings settings, NodeContext node, NodeCalls calls, NodeRoster roster, HubEngine? engine, TimeProvider time,
        ILoggerFactory loggers)
    {
        (_settings, _node, _engine, _link) = (settings, node, engine, new(time));
        _link.Open(calls, settings.ToRuntime());
        var options = new QuicksilverClientOptions { MergeCommits = false, MergeReads = false, FollowLeader = false };
        var client = new QuicksilverClient(
            _link, options, time, session: new(time) { Writer = () => Author.Of(settings.Transport!.Current.Name) });
        (_rows, Joined) = (client.Keyspace(AccessRows.Keyspace.Value), new(node.Store, roster));
        HubKeys = new(node.Store, async changes => await _rows.CommitAsync([], changes));
        Signer = new(settings, node, time, loggers.CreateLogger<HubSigner>());
        Machines = new(node, client, roster, () => [.. Members(), .. engine!.Agreed.Invited], Signer, time);
        Hub = new(settings, node, client, roster, Members, Signer);
        _renewal = settings.KnownHub is { } file ? new(settings, file, Signer, time, loggers.CreateLogger<CertificateRenewal>()) : null;
        _following = new(LoopKind.HubMembers, TimeSpan.FromSeconds(1), time);
        _renewing = new(LoopKind.Renewal, TimeSpan.FromSeconds(5), time);
        _follower = settings.KnownHub is null ? null : new(settings.KnownHub, time);
        _names = settings.KnownHub is null ? null : new(settings, settings.KnownHub, time);
    }

    /// <summary>Null on a replica.</summary>
    public HubEngine? Engine => _engine;

    public HubSigner Signer { get; }

    public MachineRegistry Machines { get; }

    public JoinedMachines Joined { get; }

    public HubAnnouncer Hub { get; }

    public HubMachineKeys HubKeys { get; }

    private IReadOnlyList<HubMember> Members() => ((IHubMembership)_engine!).Locate(_engine.Agreed.Members);

    public void Start()
    {
        if (_settings.Transport is not null && (_settings.KnownHub is not null || _settings.Authority is not null))
        {
            _following.Start(_node.Store.Loops, stop => FollowAsync(stop));
            _following.Wake();
        }

        if (_settings.Transport is not null && _renewal is not null)
        {
            _renewing.Start(_node.Store.Loops, stop => RenewAsync(_renewal, stop));
        }
    }

    /// <summary>A restore can drop the row of a replica, which a revocation by name needs. The hub writes it again at a renewal.</summary>
    private async Task RenewAsync(CertificateRenewal renewal, CancellationToken stop)
    {
        var history = _node.Store.Progress.Position.History;
        var isUnrecorded = _engine is null && history.IsRestored && history.ToString() != _renewedHistory
            && _node.Clock.Age < _settings.MaxLag && !Machines.Knows(Signer.Own.Own);
        await (isUnrecorded ? renewal.RenewNowAsync(stop) : renewal.StepAsync(stop));
        _renewedHistory = isUnrecorded ? history.ToString() : _renewedHistory;
    }

    private async Task FollowAsync(CancellationToken stop)
    {
        _names?.StartIfNeeded(_node.Store.Loops);
        if (_engine is null)
        {
            // A node that replays old records must not forget the members that it has got when it joined. The age is read before the row.
            var age = _node.Clock.Age;
            _follower!.Step(_node.IsEmpty ? null : Hub.Announced, age < _settings.MaxLag ? age : null);
            return;
        }

        _settings.KnownHub?.Reload();
        if (_node.IsEmpty)
        {
            return;
        }

        // A member that was removed keeps its file, with which it can be added again. Without a leader, the file may know more.
        if (_engine.HasCaughtUp && _engine.Agreed.Has(_settings.NodeId) && _engine.Raft.Leadership.Leader is not null)
        {
            SaveMembers(_engine);
        }

        Joined.Enter();
        if (_engine.Raft.Leadership.IsLeader && _settings.Authority is not null && !_node.Store.Fence.IsReplaced)
        {
            await Hub.AnnounceAsync(stop);
            if (Joined.FindUnrecordedRetirements() is (var conditions, [_, ..] changes))
            {
                // If a row has changed meanwhile, the next step decides again.
                await _rows.CommitAsync(conditions, changes, cancellation: stop);
            }
        }

        // 'quicksilver init' changes the hosts of a member without an admission.
        if (_settings is { KnownHub: not null, Authority: not null } && _engine.HasCaughtUp && _engine.Agreed.Has(_settings.NodeId)
            && !_node.Store.Fence.IsReplaced && Hub.Announced is not null)
        {
            await Machines.RecordAsync(Signer.Own.Own, HubAnnouncer.WithPort(_settings.LastingGateway, _settings.Ports.Http), stop);
        }
    }

    /// <summary>Members that have yet to return after a restore stay in the file, so that a second restore approves them again.</summary>
    private void SaveMembers(HubEngine engine)
    {
        if (_settings.KnownHub is { } file)
        {
            var awaited = file.Current.Members.IntersectBy(engine.Agreed.Invited.Select(one => one.Node.Value), known => known.Name);
            file.Save(new([.. Hub.Members().UnionBy(awaited, known => known.Name)]));
            file.Formed.Set();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _following.DisposeAsync();
        await (_names?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _renewing.DisposeAsync();
        await _link.DisposeAsync();
    }
}
