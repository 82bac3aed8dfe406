using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>
/// One look at all nodes that can be reached. One node tells of all others of its cluster, so one gateway of each cluster is asked, and another one only
/// where that does not answer; clusters that are known of are asked side by side.
/// </summary>
/// <param name="open">Gives a link to one gateway.</param>
/// <param name="timeout">How long the first gateway may take to answer, at least <see cref="ConnectTimeout"/>.</param>
/// <param name="reports">Asks the hub for what regions report; null where each is to be asked itself.</param>
internal sealed class ClusterWalk(Func<string, LinkCache.Lease> open, TimeSpan timeout, TimeProvider time, NodeReports? reports = null)
{
    /// <summary>How long a gateway may take to answer.</summary>
    public static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    /// <summary>How long a node may take to tell of the others: it waits some seconds for those that are silent.</summary>
    public static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Gateways that are tried beside each other.</summary>
    public const int MaxAtOnce = 32;

    /// <summary>If a gateway takes longer, there may be no route to its region, so the regions are asked for their reports.</summary>
    private static readonly TimeSpan SlowAnswer = TimeSpan.FromSeconds(1);

    /// <summary>By name and gateway: after a restore, and in two clusters, two nodes can have one name.</summary>
    private readonly Dictionary<(NodeId Node, string Gateway), IGrainFactory> _grains = [];
    private readonly Dictionary<string, (LinkCache.Lease Link, long Begun)> _links = new(StringComparer.OrdinalIgnoreCase);
    private readonly AbsentNodes _absent = new();
    private readonly List<(LinkSession Session, ClusterUuid Cluster)> _sessions = [];
    private readonly HashSet<string> _known = [];

    /// <summary>Regions that the hub has told of.</summary>
    private readonly HashSet<string> _told = [];
    private readonly List<NodeStatus> _nodes = [];
    private readonly List<Unreachable> _unreachable = [];
    private QuicksilverException? _firstFailure;
    private Overview? _overview;

    /// <summary>The node that gave the overview, and when it had.</summary>
    private (LinkSession Session, long At)? _hub;
    private long? _reportsRequestedAt;
    private TimeSpan? _clockSkew;

    /// <summary>How long a gateway may take once another one has answered.</summary>
    private TimeSpan _limit = ConnectTimeout;

    /// <summary>A gateway that a node named.</summary>
    /// <param name="Group">What one answer is enough of: a region, or the upstreams of one.</param>
    /// <param name="IsReported">True if its silence is not a problem in itself, as when only a report or a file names it.</param>
    private sealed record Place(string Gateway, string Group, bool IsReported = false);

    /// <summary>What a gateway said. Without a status it did not, and the exception says why.</summary>
    private sealed record Answer(Place Place, LinkSession? Session, ClusterStatus? Status, Overview? Overview, Exception? Failure, TimeSpan Connecting = default)
    {
        public RosterEntry[] Roster { get; init; } = [];

        /// <summary>How far the time of a hub node was ahead of this machine's clock.</summary>
        public TimeSpan? Skew { get; init; }
    }

    /// <summary>If set, it looks only for the hub and for these nodes, and reports other nodes as missing.</summary>
    public Func<NodeId, bool>? Only { get; init; }

    /// <summary>True if the gateways to begin with are <see cref="RememberedGateways"/>.</summary>
    public bool AreRemembered { get; init; }

    /// <summary>Hub first.</summary>
    public IReadOnlyList<NodeStatus> Nodes => _nodes;

    public IReadOnlyList<Unreachable> Unreachable =>
        RevocationDiagnosis.Explain([.. _unreachable.Select(WithAdvice), .. _absent.Describe(_nodes)], _nodes);

    /// <summary>What the hub knows of all regions; null if no node of the hub has answered.</summary>
    public Overview? Overview => _overview;

    /// <summary>Replicas in applications that pull from the nodes that were found. They have no gateway.</summary>
    public IEnumerable<ChildStatus> Embedded =>
        _nodes.SelectMany(node => node.Children).Where(child => child.Gateway.Length == 0).DistinctBy(child => child.Node);

    /// <summary>The nodes that have been there, as the gateways that were asked know them.</summary>
    public IReadOnlyCollection<RosterEntry> Roster => _absent.Roster;

    /// <summary>The gateways that were asked, each with the cluster of its node.</summary>
    public IReadOnlyList<(LinkSession Session, ClusterUuid Cluster)> Sessions => _sessions;

    /// <summary>False for a node that is only known from the report of its region.</summary>
    public bool CanAsk(NodeStatus node) => _grains.ContainsKey((node.Node, node.Gateway));

    public INodeGrain GrainOf(NodeStatus node) => GrainOf<INodeGrain>(node);

    public TGrain GrainOf<TGrain>(NodeStatus node)
        where TGrain : IGrainWithStringKey => _grains[(node.Node, node.Gateway)].GetGrain<TGrain>(node.Node.Value);

    /// <summary>Looks, once. Throws <see cref="QuicksilverException"/> where not one gateway answers.</summary>
    /// <param name="gateways">To begin with.</param>
    public async Task RunAsync(IReadOnlyList<string> gateways, CancellationToken cancellation)
    {
        var given = new Queue<string>(AreRemembered ? await ConnectedFirstAsync(gateways, cancellation).ConfigureAwait(false) : gateways);
        var required = AreRemembered ? [] : gateways;
        var seen = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        var named = new List<Place>();
        var hasSearched = false;
        while (true)
        {
            named.RemoveAll(place => _known.Contains(place.Gateway) || _told.Contains(place.Group));
            var next = named.DistinctBy(place => place.Group).Take(MaxAtOnce).ToList();
            named.RemoveAll(next.Contains);
            if (next.Count == 0)
            {
                if (given.TryDequeue(out var gateway))
                {
                    if (_known.Contains(gateway) || (AreRemembered && HasFoundAll) || !seen.Add(gateway))
                    {
                        continue;
                    }

                    BeginOthers(given);
                    next.Add(new(gateway, "", IsReported: AreRemembered));
                }
                else
                {
                    // The address of a node can be that of another one here, if two networks use the same range.
                    await AddUnroutedAsync(hasSearched ? [] : UnfoundRegions(), _ => true, required, cancellation).ConfigureAwait(false);

                    // Last of all, and once: a node that no other one names may run, and only be partitioned from them.
                    next.AddRange(from missing in hasSearched ? [] : _absent.GatewaysToTry(_nodes, Only).Where(seen.Add).Take(MaxAtOnce)
                                  select new Place(missing, "", IsReported: true));
                    hasSearched = true;
                    if (next.Count == 0)
                    {
                        break;
                    }
                }
            }

            var asking = AskAllAsync(next, cancellation);
            await ((Task)asking).WaitAsync(SlowAnswer, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!asking.IsCompleted)
            {
                BeginSubstitutes(next, named, given);
            }

            var answers = await asking.ConfigureAwait(false);
            foreach (var answer in answers)
            {
                named.AddRange(Add(answer, required).Where(place => seen.Add(place.Gateway)));
            }

            // Behind all of them: of a region that has answered itself the hub need not tell.
            if (reports is not null && _told.Count == 0 && Array.Find(answers, answer => answer.Overview is not null) is { Session: { } session, Overview: { } overview })
            {
                Add(await reports.ReadAsync(session, overview, cancellation).ConfigureAwait(false));
            }

            // If the node behind a silent gateway is down, the next gateway of its region is tried.
            var silent = answers.Where(answer => answer.Status is null).Select(answer => answer.Place).ToList();
            await AddUnroutedAsync(
                [.. UnfoundRegions().Where(region => silent.Exists(place => place.Group == region.Value))],
                region => region.Details!.Any(node => silent.Exists(place => place.Gateway == node.Gateway)), required, cancellation)
                .ConfigureAwait(false);
        }

        if (_nodes.Count == 0 && AreRemembered && gateways.Count > 1 && _firstFailure is { Code: QuicksilverErrorCode.Unavailable } first)
        {
            throw new QuicksilverException(first.Code, $"{first.Message.TrimEnd('.')}. None of {string.Join(", ", gateways)} answers.");
        }

        if (_nodes.Count == 0)
        {
            throw _firstFailure ?? new QuicksilverException(QuicksilverErrorCode.Unavailable, "No gateway is reachable.");
        }

        _nodes.Sort((a, b) => (a.Role, a.Region.Value, a.Node.Value).CompareTo((b.Role, b.Region.Value, b.Node.Value)));
    }

    /// <summary>True if a leader was found, and every replica that it knows an address of has answered.</summary>
    private bool HasFoundAll => _nodes.Exists(node => node.RaftRole == RaftRole.Leader)
        && !Roster.Where(entry => entry is { IsExpected: true, HasAddress: true }).Select(entry => entry.Node)
            .Except(_grains.Keys.Select(asked => asked.Node)).Any();

    /// <summary>A gateway that is down must not use up the whole timeout while another one would answer.</summary>
    private async Task<IEnumerable<string>> ConnectedFirstAsync(IReadOnlyList<string> gateways, CancellationToken cancellation)
    {
        using var chosen = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        async Task<string?> TryAsync(string gateway, TimeSpan limit)
        {
            Task connecting = Begin(gateway).Link.ConnectAsync(limit, chosen.Token).AsTask();
            await connecting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return connecting.IsCompletedSuccessfully ? gateway : null;
        }

        if (gateways.Count < 2 || await TryAsync(gateways[0], SlowAnswer).ConfigureAwait(false) is not null)
        {
            return gateways;
        }

        string? first = null;
        var attempts = gateways.Take(MaxAtOnce).Select(gateway => TryAsync(gateway, timeout > _limit ? timeout : _limit)).ToList();
        await foreach (var attempt in Task.WhenEach(attempts).ConfigureAwait(false))
        {
            if ((first ??= await attempt.ConfigureAwait(false)) is not null)
            {
                await chosen.CancelAsync().ConfigureAwait(false);
            }
        }

        return gateways.OrderBy(gateway => gateway != first);
    }

    private async Task<Answer[]> AskAllAsync(List<Place> places, CancellationToken cancellation)
    {
        var answers = Task.WhenAll(places.Select(place => AskAsync(place, cancellation)));
        if (reports is not null && _hub is { } hub && _reportsRequestedAt is null && UnfoundRegions().Count > 0)
        {
            await ((Task)answers).WaitAsync(SlowAnswer, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!answers.IsCompleted)
            {
                _reportsRequestedAt = time.GetTimestamp();
                await reports.RequestAsync(hub.Session, cancellation).ConfigureAwait(false);
            }
        }

        return await answers.ConfigureAwait(false);
    }

    /// <summary>The regions that report to the hub, and of which no node was found.</summary>
    private HashSet<RegionName> UnfoundRegions() =>
        [.. (_overview?.Regions ?? []).Where(NodeReports.IsThere).Select(region => region.Region).Except(_nodes.Select(node => node.Region))];

    /// <summary>Takes the nodes of regions from their reports: a region may reach the hub, and yet have no address that works here.</summary>
    /// <param name="given">These gateways still count as unreachable, because the caller named them.</param>
    private async Task AddUnroutedAsync(
        HashSet<RegionName> regions, Func<RegionOverview, bool> isUnrouted, IReadOnlyList<string> given, CancellationToken cancellation)
    {
        if (reports is null || _hub is not { } hub || regions.Count == 0)
        {
            return;
        }

        _reportsRequestedAt ??= time.GetTimestamp();
        var reported = await reports.ReadAsync(hub.Session, regions, hub.At, _reportsRequestedAt.Value, cancellation).ConfigureAwait(false);
        var unrouted = reported.Where(isUnrouted).ToList();
        Add(unrouted);
        var running = unrouted.SelectMany(region => region.Details!).Select(node => node.Gateway).Except(given).ToHashSet();
        _unreachable.RemoveAll(silent => running.Contains(silent.Address));
    }

    /// <summary>
    /// Where one did not answer there may be more, and each takes its whole time: so at the same time. Before that it would only cost connections.
    /// </summary>
    private void BeginOthers(Queue<string> gateways)
    {
        if (_unreachable.Count > 0 || (AreRemembered && _nodes.Count > 0))
        {
            foreach (var next in gateways.Where(next => !_known.Contains(next) && GatewayAddress.TryParse(next, out _)).Take(MaxAtOnce))
            {
                Begin(next);
            }
        }
    }

    /// <summary>Connects to the gateways that would be asked in place of those that do not answer, so that their time limits overlap.</summary>
    private void BeginSubstitutes(List<Place> asked, List<Place> named, IEnumerable<string> given)
    {
        var silent = asked.Where(place => _links.TryGetValue(place.Gateway, out var begun) && begun.Link.Current is null)
            .Select(place => place.Group).ToHashSet();
        var substitutes = named.Where(place => silent.Contains(place.Group)).Select(place => place.Gateway).Concat(silent.Contains("") ? given : []);
        foreach (var gateway in substitutes.Where(gateway => !_known.Contains(gateway) && GatewayAddress.TryParse(gateway, out _)).Take(MaxAtOnce))
        {
            Begin(gateway);
        }
    }

    /// <summary>Connects to a gateway; its time runs from the first call. Throws <see cref="ArgumentException"/> if it is not an address.</summary>
    private (LinkCache.Lease Link, long Begun) Begin(string gateway)
    {
        if (!_links.TryGetValue(gateway, out var begun))
        {
            _links.Add(gateway, begun = (open(gateway), time.GetTimestamp()));
        }

        return begun;
    }

    /// <summary>Its sessions are not used any more.</summary>
    public void Release()
    {
        foreach (var (link, _) in _links.Values)
        {
            link.Release();
        }
    }

    private async Task<Answer> AskAsync(Place place, CancellationToken cancellation)
    {
        try
        {
            // Up to the first wait, all are begun one after the other.
            var limit = _nodes.Count == 0 && timeout > ConnectTimeout ? timeout : _limit;
            var begun = time.GetTimestamp();
            var (link, since) = Begin(place.Gateway);
            var left = limit - time.GetElapsedTime(since);
            var session = await link.ConnectAsync(left > TimeSpan.Zero ? left : TimeSpan.Zero, cancellation).ConfigureAwait(false);
            var connecting = time.GetElapsedTime(begun);
            QuicksilverException? refusal = null;
            var overview = Only is null ? LookAsync(session, e => refusal = e) : Task.FromResult<Overview?>(null);
            var roster = ListAsync(session, e => refusal = e);
            var status = await session.Grains.GetGrain<IClusterGrain>(0).Status().WaitOrAbandonAsync(session).ConfigureAwait(false);
            var skew = session.Hello.Role == NodeRole.Hub ? ClockSkew.Of(status.Context.LogTime, time.GetUtcNow()) : null;
            return new(place, session, status, await overview.ConfigureAwait(false), null, connecting)
            {
                Roster = await roster.ConfigureAwait(false), Skew = skew, Failure = refusal,
            };
        }
        catch (Exception e) when (e is not OutOfMemoryException && (e is QuicksilverException || !cancellation.IsCancellationRequested))
        {
            return new(place, null, null, null, e);
        }
    }

    /// <summary>
    /// How long others may take where one has taken so long: on a machine that is busy, each needs as long as the first. Never longer than the caller allows
    /// for the first, because those that are gone take all of it.
    /// </summary>
    internal static TimeSpan LimitOfOthers(TimeSpan connecting, TimeSpan timeout)
    {
        var patient = 3 * connecting;
        return patient <= ConnectTimeout || timeout <= ConnectTimeout ? ConnectTimeout : patient < timeout ? patient : timeout;
    }

    /// <summary>What the hub knows of regions; null from other nodes.</summary>
    private static async Task<Overview?> LookAsync(LinkSession session, Action<QuicksilverException> onRefused)
    {
        try
        {
            return session.Hello.Role == NodeRole.Hub
                ? await session.Grains.GetGrain<IOverviewGrain>(0).Look().AsTask().WaitOrAbandonAsync(session).ConfigureAwait(false)
                : null;
        }
        catch (QuicksilverException e)
        {
            onRefused(e);
            return null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The nodes name the regions that pull from them.
            return null;
        }
    }

    /// <summary>The roster of a node; empty if it does not answer.</summary>
    private static async Task<RosterEntry[]> ListAsync(LinkSession session, Action<QuicksilverException> onRefused)
    {
        try
        {
            return await session.Grains.GetGrain<IRosterGrain>(0).List().AsTask().WaitOrAbandonAsync(session).ConfigureAwait(false);
        }
        catch (QuicksilverException e)
        {
            onRefused(e);
            return [];
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The question for the status fails as well, and says why.
            return [];
        }
    }

    /// <summary>Takes what regions have reported of their nodes, but for those that were asked themselves.</summary>
    private void Add(IReadOnlyCollection<RegionOverview> regions)
    {
        var (known, asked) = (_nodes.Select(node => node.Node).ToHashSet(), _nodes.Select(node => node.Region).ToHashSet());
        foreach (var region in regions.Where(region => _told.Add(region.Region.Value) && !asked.Contains(region.Region)))
        {
            var added = region.Details!.Where(node => known.Add(node.Node)).ToList();
            _nodes.AddRange(added);
            _known.UnionWith(added.Select(node => node.Gateway));
            _absent.AddSilent(region.Silent!, [], $"region {region.Region}");
        }
    }

    /// <summary>Takes what a gateway said; returns the gateways that it named.</summary>
    /// <param name="gateways">Whoever names a gateway wants to know that it does not answer.</param>
    private IEnumerable<Place> Add(Answer answer, IReadOnlyList<string> gateways)
    {
        if (answer.Status is not { } status)
        {
            _firstFailure ??= answer.Failure as QuicksilverException;
            var gateway = answer.Place.Gateway;
            if (!answer.Place.IsReported || gateways.Contains(gateway))
            {
                _unreachable.Add(new(
                    gateway, answer.Failure is QuicksilverException ? KnownTexts.WithoutGateway(gateway, Begin(gateway).Link.Trouble) : Diagnosis.InShort(answer.Failure!.Message)));
            }

            return [];
        }

        // A node that relays can fail one call and pass the next. The result must not look whole then.
        if (answer.Failure is { } partial)
        {
            var why = $"has not said which nodes are missing: {Diagnosis.InShort(partial.Message)}";
            _unreachable.Add(new(answer.Place.Gateway, why) { IsPartial = true });
        }

        _overview ??= answer.Overview;
        _hub ??= answer.Overview is null ? null : (answer.Session!, time.GetTimestamp());
        _clockSkew ??= answer.Skew;
        var patient = LimitOfOthers(answer.Connecting, timeout);
        _limit = patient > _limit ? patient : _limit;
        var added = status.Nodes.Where(node => _grains.TryAdd((node.Node, node.Gateway), answer.Session!.Grains)).ToList();
        _nodes.AddRange(added);
        _known.UnionWith(added.Select(node => node.Gateway));
        _sessions.Add((answer.Session!, status.Context.Cluster));
        _absent.AddSilent(status.Silent, status.Starting ?? [], answer.Session!.Hello.Node.Value);
        _absent.AddRoster(answer.Roster);

        // A replica in an application's process has no gateway.
        var looksUp = Only is null || !_nodes.Exists(node => node.Role == NodeRole.Hub);
        return
        [
            .. from node in added where looksUp from upstream in node.Upstreams select new Place(upstream, $"upstreams of {node.Region}"),
            .. from child in added.SelectMany(node => node.Children)
               where child.Gateway.Length > 0 && Only?.Invoke(child.Node) != false
               select new Place(child.Gateway, child.Region.Value, IsReported: _absent.IsRetired(child.Node)),
            .. from region in answer.Overview?.Regions ?? []
               where region.Level != HealthLevel.Silent
               from gateway in region.Gateways
               select new Place(gateway, region.Region.Value, IsReported: true),
        ];
    }

    /// <summary>After a move of the hub, regions still have the addresses of the old one.</summary>
    private Unreachable WithAdvice(Unreachable silent)
    {
        var isHubWhole = _nodes.Find(node => node.RaftRole == RaftRole.Leader) is { } leader
            && !leader.Members.Except(_nodes.Select(node => node.Node.Value)).Any();
        var regions = _nodes.Where(node => node.Setup != SetupAdvice.Joined && node.Upstreams.Contains(silent.Address))
            .Select(node => node.Region).Distinct().ToList();
        return isHubWhole && regions.Count > 0
            ? silent with { Why = $"{silent.Why}. If it is gone for good, remove it from Upstreams in {string.Join(", ", regions)}." }
            : silent;
    }

    public Inspection ToInspection()
    {
        var found = _nodes.Select(node => node.Region).ToHashSet();
        var unreachable = Unreachable;
        return new(_nodes, unreachable)
        {
            Unseen = _absent.SelectUnseen(unreachable, _nodes),
            Starting = _absent.Starting,
            ClockSkew = _clockSkew,
            Silent =
            [
                .. from region in _overview?.Regions ?? []
                   where !found.Contains(region.Region) && !_absent.IsRetired(region.Region)
                   let reported = region.Nodes > 0 ? $" It last reported {OverviewSummary.Duration(region.Age)} ago." : ""
                   select region.Problems.FirstOrDefault(problem => problem.Level == HealthLevel.Silent) ?? new(
                       HealthLevel.Silent, $"Region {region.Region} does not respond.{reported}", null, region.Region, null, "troubleshooting.md#quicksilvernodedown"),
            ],
        };
    }
}
