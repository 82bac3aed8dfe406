using System.Collections.Concurrent;
using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Testing;

/// <summary>Hub members in one process, without Orleans: real Raft over loopback TCP, real stores.</summary>
public sealed class HubMembers : IAsyncDisposable
{
    /// <summary>
    /// An election timeout for tests of which no election is the subject: a machine that holds a hub up for less than this makes nobody
    /// else its leader. The first election takes as long.
    /// </summary>
    public static readonly TimeSpan Patient = TimeSpan.FromSeconds(2);

    /// <summary>Free disk space below which a member takes no new data.</summary>
    public const long MinFreeDiskBytes = 100L << 20;

    private readonly List<HubMember> _addresses = [];
    private readonly Dictionary<NodeId, TcpProxy> _ways = [];
    private readonly SequencerOptions _options;

    private readonly TimeSpan? _electionTimeout;

    private CertificateAuthority? _authority;

    /// <summary>Of members that were started here: those of other tests pass the same places.</summary>
    private static readonly AsyncLocal<Action<string>?> s_passed = new();

    private HubMembers(SequencerOptions options, TimeSpan? electionTimeout) => (_options, _electionTimeout) = (options, electionTimeout);

    /// <summary>One member; engine and store are null while it is stopped.</summary>
    public sealed class Member(NodeId node, string path)
    {
        public NodeId Node { get; } = node;
        public string Path { get; } = path;
        internal DataDirectory? Directory { get; set; }
        internal NodeStore? Store { get; set; }
        internal HubEngine? Engine { get; set; }

        /// <summary>Highest feature level that it can apply from its next start on: it plays a build.</summary>
        public int FeatureLevel { get; set; } = EntryApplier.SupportedFeatureLevel;

        /// <summary>Free space of its disk; null for what the disk really has.</summary>
        public long? FreeBytes { get; set; }

        /// <summary>From its next start on; null for that of the hub.</summary>
        public TimeSpan? ElectionTimeout { get; set; }

        /// <summary>From its next start on: the disk of its log, before the real one.</summary>
        internal Func<IRaftLogStore, IRaftLogStore> Disk { get; set; } = static disk => disk;

        /// <summary>From its next start on: the network in front of each Raft connection that it opens.</summary>
        public Func<EndPoint, Stream, Stream> Link { get; set; } = static (_, stream) => stream;

        /// <summary>From its next start on.</summary>
        public TimeProvider Time { get; set; } = TimeProvider.System;

        /// <summary>From its next start on: whether it tells the others its gateway and its clock, and asks for theirs.</summary>
        public bool HasCard { get; set; }

        internal PeerTransport? Transport { get; set; }
    }

    public List<Member> Members { get; } = [];

    internal IReadOnlyList<HubMember> Addresses => _addresses;

    /// <summary>Where the hosts of members by name are now; one that is missing is on 127.0.0.1.</summary>
    public ConcurrentDictionary<string, IPAddress> Hosts { get; } = new();

    public Member? Leader => Members.Find(member => member.Engine?.Sequencer.Leadership.IsLeader == true);

    /// <summary>What else happens while a member that is behind copies: a part of the change log, or a snapshot.</summary>
    public Func<Task> WhileCopying { get; set; } = static () => Task.CompletedTask;

    /// <summary>False where members play a build that does not tell others the term of the entry that it has applied.</summary>
    public bool TellsTerms { get; set; } = true;

    /// <summary>Whether the first node can call the second one outside of Raft.</summary>
    public Func<NodeId, NodeId, bool> Reaches { get; set; } = static (_, _) => true;

    public LogTime LogTime => new(TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds());

    /// <summary>
    /// Whoever leads and has applied everything that was committed before; waits for one while nobody does. It may lead no more a moment
    /// later: who needs one leader for several things asks once.
    /// </summary>
    public async Task<Member> LeaderAsync(CancellationToken stop)
    {
        Member? leader = null;
        await Eventually.TrueAsync(
            async () =>
            {
                leader = Leader;
                return leader is { Engine: { } engine } && await engine.Sequencer.ReadBarrierAsync(stop) is not null;
            },
            "a leader", stop);
        return leader!;
    }

    /// <summary>A new hub.</summary>
    /// <param name="electionTimeout">Null for that of a node.</param>
    internal static Task<HubMembers> StartAsync(
        TempDirectory directory, int count, CancellationToken stop, SequencerOptions? options = null, TimeSpan? electionTimeout = null,
        CertificateAuthority? authority = null)
    {
        var addresses = Enumerable.Range(0, count).Select(i => new HubMember(NodeId.Parse($"hub-{i}"), new(IPAddress.Loopback, Ports.Free()))).ToList();
        return StartAsync(addresses, addresses.ToDictionary(member => member.Node, member => directory.Sub(member.Node.Value)), stop, options, electionTimeout, authority);
    }

    /// <summary>A hub without members; the caller adds and starts them.</summary>
    internal static HubMembers Empty(SequencerOptions options, TimeSpan electionTimeout) => new(options, electionTimeout);

    /// <summary>The network to a node that is started later.</summary>
    public TcpProxy AddWay(NodeId node) => _ways[node] = new(Ports.Free());

    /// <summary>A new hub whose members are a distance apart.</summary>
    /// <param name="roundTrip">Between any two of them.</param>
    /// <param name="bytesPerSecond">What the line to each carries.</param>
    public static async Task<HubMembers> StartApartAsync(
        TempDirectory directory, int count, TimeSpan roundTrip, int bytesPerSecond, CancellationToken stop)
    {
        var hub = new HubMembers(new(), electionTimeout: null);
        for (var i = 0; i < count; i++)
        {
            var node = NodeId.Parse($"hub-{i}");
            var way = new TcpProxy(Ports.Free());
            way.Set(ProxyMode.Open, ProxyMode.Open, roundTrip / 2, bytesPerSecond);
            hub._ways.Add(node, way);
            hub._addresses.Add(new(node, IPEndPoint.Parse(way.Address)));
            hub.Members.Add(new(node, directory.Sub(node.Value)));
        }

        return await hub.StartAsync(stop);
    }

    /// <summary>Those members of a hub that have a directory here; a majority of them, or there will be no leader.</summary>
    /// <param name="levels">Of each its <see cref="Member.FeatureLevel"/>; null where all are as the options say.</param>
    internal static async Task<HubMembers> StartAsync(
        IReadOnlyList<HubMember> addresses, IReadOnlyDictionary<NodeId, string> directories, CancellationToken stop, SequencerOptions? options = null,
        TimeSpan? electionTimeout = null, CertificateAuthority? authority = null, IReadOnlyList<int>? levels = null)
    {
        var hub = new HubMembers(options ?? new(), electionTimeout) { _authority = authority };
        hub._addresses.AddRange(addresses);
        foreach (var (i, (node, path)) in directories.Index())
        {
            hub.Members.Add(new(node, path) { FeatureLevel = levels?[i] ?? hub._options.SupportedFeatureLevel });
        }

        return await hub.StartAsync(stop);
    }

    private async Task<HubMembers> StartAsync(CancellationToken stop)
    {
        try
        {
            // Together: a new hub is formed when all are there.
            await Eventually.EndAsync(end => Task.WhenAll(Members.Select(member => RestartAsync(member, end))), "a new hub", stop);
            await Eventually.TrueAsync(() => Leader?.Store?.Progress.Cluster.IsNone == false, "a leader and a formed cluster", stop);
            return this;
        }
        catch
        {
            await DisposeAsync();
            throw;
        }
    }

    /// <param name="configured">What the member is told of the others; by default the truth.</param>
    internal async Task RestartAsync(Member member, CancellationToken stop, IReadOnlyList<HubMember>? configured = null)
    {
        member.Directory = DataDirectory.Take(member.Path);
        member.Store = NodeStore.Open(member.Directory, StoreOptions.For(member.Node) with { MinFreeDiskBytes = MinFreeDiskBytes, FreeBytes = () => member.FreeBytes ?? long.MaxValue });
        var raft = new RaftNodeOptions { Self = member.Node, Members = configured ?? _addresses, LogDirectory = member.Directory.RaftPath, Disk = member.Disk, Link = member.Link };
        raft = raft with
        {
            Gateway = member.HasCard ? "127.0.0.1:1" : null,
            ListenAt = self => self.Host is { } host ? new(Hosts.GetValueOrDefault(host, IPAddress.Loopback), self.Endpoint.Port) : self.Endpoint,
            Lookup = (host, _) => Task.FromResult<IPAddress[]>([Hosts.GetValueOrDefault(host, IPAddress.Loopback)]),
        };
        if (_ways.TryGetValue(member.Node, out var way))
        {
            raft = raft with { ListenAt = _ => new(IPAddress.Loopback, way.Target) };
        }

        if ((member.ElectionTimeout ?? _electionTimeout) is { } electionTimeout)
        {
            raft = raft with { ElectionTimeout = electionTimeout };
        }

        if (_authority is not null)
        {
            raft = raft with { Transport = member.Transport ??= Issue(_authority, member.Node) };
        }

        var random = new Random();
        member.Engine = await HubEngine.OpenAsync(
            member.Store, raft, new LivePeers(this, member.Node), _options with { SupportedFeatureLevel = member.FeatureLevel }, member.Time, () => (ulong)random.NextInt64(), NullLoggerFactory.Instance, stop);
        member.Engine.Levels.Ask = node => Task.FromResult<MemberBuild?>(
            Members.Find(other => other.Node == node) is { Engine: not null } asked && Reaches(member.Node, node) ? new("test", asked.FeatureLevel) : null);
    }

    internal static PeerTransport Issue(CertificateAuthority authority, NodeId node)
    {
        authority.IssueNode(node.Value, "hub", [], CertificateAuthority.DefaultLife).Dispose();
        string PathOf(string file) => System.IO.Path.Combine(authority.Directory, file);
        return new(new(PathOf($"{node}.pem"), PathOf($"{node}.key"), PathOf("ca.pem")), TimeProvider.System, static _ => { });
    }

    public async Task StopAsync(Member member, CancellationToken stop)
    {
        await (member.Engine?.StopAsync(stop) ?? Task.CompletedTask);
        await KillAsync(member);
    }

    /// <summary>Ends a member without a transfer of its leadership.</summary>
    public async Task KillAsync(Member member)
    {
        var (engine, store, directory) = (member.Engine, member.Store, member.Directory);
        (member.Engine, member.Store, member.Directory) = (null, null, null);
        await (engine?.DisposeAsync() ?? ValueTask.CompletedTask);
        store?.Dispose();
        directory?.Dispose();
    }

    /// <summary>
    /// Starts a member that is behind and crashes where it has written a batch to its store, or is about to. Its directory is then as it was at that moment.
    /// False where it passes no such place and runs.
    /// </summary>
    public async Task<bool> CrashAsync(Member member, bool isWritten, CancellationToken stop)
    {
        var copy = $"{member.Path}-crashed";
        FailPoint.Handler = static name => s_passed.Value?.Invoke(name);
        s_passed.Value = name =>
        {
            // What it applies when it takes part passes the same places, and the mark is gone by then.
            if (name == (isWritten ? FailPoint.CommitWritten : FailPoint.CommitWrite) && File.Exists(System.IO.Path.Combine(member.Path, "raft", "behind")))
            {
                FileTree.CopyAtRest(member.Path, copy);
                throw Crashed();
            }
        };
        try
        {
            await RestartAsync(member, stop);
            var engine = member.Engine!;
            await Eventually.TrueAsync(() => engine.Fault.IsCompleted || engine.HasCaughtUp, "a crash, or a member that has caught up", stop);
            return engine.Fault.IsCompleted ? throw await engine.Fault : false;
        }
        catch (StorageException e) when (e.Message == Crashed().Message)
        {
            await StopAsync(member, stop);
            Directory.Delete(member.Path, recursive: true);
            Directory.Move(copy, member.Path);
            return true;
        }
    }

    /// <summary>A failure of storage ends a copy; others make it try again.</summary>
    private static StorageException Crashed() => new(StorageFault.Io, "Crashed.");

    /// <summary>Commits at the leader, trying again with the same bytes until the outcome is certain.</summary>
    /// <param name="deadline">As of <see cref="Eventually"/>.</param>
    internal async Task<CommitOutcome[]> CommitAsync(ReadOnlyMemory<byte>[] commands, CancellationToken stop, TimeSpan? deadline = null)
    {
        CommitOutcome[]? outcomes = null;
        await Eventually.TrueAsync(
            async () =>
            {
                if (Leader is not { Engine: { } engine })
                {
                    return false;
                }

                outcomes = await engine.Sequencer.CommitAsync(commands, stop);
                return outcomes.All(outcome => outcome.Kind is not (CommitKind.Unavailable or CommitKind.Unknown or CommitKind.Overloaded));
            },
            "a certain outcome", stop, deadline);
        return outcomes!;
    }

    /// <summary>Waits until all running members are at a revision, and compares their state and chain.</summary>
    public async Task WaitForEqualAsync(Revision revision, CancellationToken stop)
    {
        var running = Members.Where(member => member.Store is not null).ToList();
        await Eventually.TrueAsync(
            () => running.TrueForAll(member => member.Store!.Progress.Position.Revision >= revision), $"revision {revision} everywhere", stop);
        var hashes = running.Select(member =>
        {
            using var view = member.Store!.AcquireView();
            return StateHash.Compute(view, view, view.Position.Revision, stop);
        }).Distinct().ToList();
        if (hashes.Count != 1)
        {
            throw new InvalidOperationException($"Members differ: {string.Join(" / ", hashes)}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var member in Members)
        {
            await StopAsync(member, CancellationToken.None);
        }

        foreach (var way in _ways.Values)
        {
            await way.DisposeAsync();
        }
    }
}
