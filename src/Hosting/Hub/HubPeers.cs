using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// The other nodes of the hub, for a node whose own silo does not run yet: finds their gateways and asks over a link, as a client would.
/// </summary>
internal sealed partial class HubPeers(
    NodeSettings settings, DataDirectory directory, HubLocator locator, TimeProvider time, ILoggerFactory loggers) : IHubPeers
{
    /// <summary>This process has just begun, and what it needs to connect is compiled meanwhile: on a busy machine that takes more than a few seconds.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan AcceptTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private const int MaxQuestions = 5;

    /// <summary>After so many tries to copy, another member is preferred.</summary>
    private const int TriesAtOne = 10;

    /// <summary>For a member that waits to be repaired, which takes a person.</summary>
    private static readonly TimeSpan RepairAskPeriod = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RepairReportPeriod = TimeSpan.FromSeconds(30);

    /// <summary>What is asked again and again is not complained of each time.</summary>
    private static readonly TimeSpan ComplainPeriod = TimeSpan.FromSeconds(10);

    private readonly ILogger _logger = loggers.CreateLogger<HubPeers>();
    private (string? Why, long At) _complained;

    private ReplicaIdentity Identity => new(settings.NodeId, settings.Region, settings.GatewayText);

    /// <inheritdoc/>
    public async Task<MembershipAnswer?> AskAsync(CancellationToken cancellation)
    {
        try
        {
            if (await AskAsync(session => MembersAsync(session, cancellation), cancellation) is not { } answer)
            {
                return null;
            }

            var invited = answer.Invited?.FirstOrDefault(member => member.Node == settings.NodeId) is { } info ? MemberOf(info) : null;
            return new(IsMember(answer), invited?.Endpoint, answer.Cluster) { InvitedHost = invited?.Host };
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
        {
            // Nothing that says anything about the membership.
            Complain(e.Message);
            return null;
        }
    }

    /// <inheritdoc/>
    public async Task<HubConfiguration?> FindAgreedAsync(StoreProgress own, CancellationToken cancellation)
    {
        try
        {
            var source = await AskAsync(session => ProgressAsync(session, cancellation), cancellation);
            return source.Cluster == own.Cluster && source.Position.History == own.Position.History ? Agreed(source) : null;
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
        {
            // It was asked for its leader a moment ago, and that was told.
            return null;
        }
    }

    /// <summary>The gateway of another hub node that runs; null where there is none, or no membership store. Waits until the store answers.</summary>
    public async Task<string?> FindRunningAsync(Action<string> report, CancellationToken cancellation)
    {
        while (locator.IsTableUnread)
        {
            report("it has no data, and waits for its membership store to say whether the hub exists already");
            await Task.Delay(Pause, time, cancellation);
        }

        // A killed node may still be in the table as one that runs.
        var gateways = locator.Listed.Select(node => node.Gateway).ToList();
        var answers = await Task.WhenAll(gateways.Select(gateway => AcceptsAsync(IPEndPoint.Parse(gateway), cancellation)));
        return gateways.Where((_, i) => answers[i]).FirstOrDefault();
    }

    private async Task<bool> AcceptsAsync(IPEndPoint gateway, CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(AcceptTimeout, time);
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation, limit.Token);
        try
        {
            using var client = new TcpClient(gateway.AddressFamily);
            await client.ConnectAsync(gateway, bound.Token);
            return true;
        }
        catch (Exception e) when (e is SocketException || (e is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            return false;
        }
    }

    /// <summary>
    /// For a member whose data cannot be used: true when the hub says that it has no vote any more. Where that takes a repair, it waits for one as long as
    /// it takes: whoever ended would be started again, and ask the same. False where a restart may help, or nobody may ever answer.
    /// </summary>
    /// <param name="own">The cluster that its data belongs to; none where that is not known.</param>
    public async Task<bool> AwaitRemovalAsync(Exception why, ClusterUuid own, Action<string> report, CancellationToken cancellation)
    {
        if (!locator.HasOthers)
        {
            return false;
        }

        var waits = settings.HubMembers.Count > 1 && why is not NeedsRepairException { Behind: not null };
        long? reported = null;
        for (var tries = 1; ; tries++)
        {
            var word = await AskAsync(cancellation);
            if (word is { IsMember: false } && word.IsOf(own))
            {
                return true;
            }

            if (!waits && (word is not null || tries == MaxQuestions))
            {
                return false;
            }

            if (waits && (reported is not { } last || time.GetElapsedTime(last) > RepairReportPeriod))
            {
                reported = time.GetTimestamp();
                report($"waiting for 'qs hub repair {settings.NodeId}', because its data was lost or damaged");
                LogAwaitsRepair(why.Message, settings.NodeId);
            }

            await Task.Delay(waits ? RepairAskPeriod : Pause, time, cancellation);
        }
    }

    /// <summary>
    /// For a member whose data is from before a restore: returns when the leader of the restored hub says that this node has no vote there. Until then the node
    /// keeps its data. If it became empty earlier, it could form a new hub with the other members from before.
    /// </summary>
    public async Task AwaitRestoredHubAsync(ClusterUuid cluster, HistoryId restored, Action<string> report, CancellationToken cancellation)
    {
        report("its data is from before the hub was restored; waiting for the restored hub");
        LogAwaitsRestoredHub(settings.NodeId);
        while (true)
        {
            try
            {
                if (await AskAsync(AskRestoredAsync, cancellation) is { } leader)
                {
                    if (!IsMember(leader))
                    {
                        return;
                    }

                    report($"waiting for 'qs hub repair {settings.NodeId}', because its data is from before the hub was restored");
                }
            }
            catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
            {
                Complain(e.Message);
            }

            await Task.Delay(RepairAskPeriod, time, cancellation);
        }

        async Task<HubMembersAnswer?> AskRestoredAsync(LinkSession session)
        {
            var source = await ProgressAsync(session, cancellation);
            return source.Cluster == cluster && !restored.Replaces(source.Position.History) ? await MembersAsync(session, cancellation) : null;
        }
    }

    private async Task<HubMembersAnswer?> MembersAsync(LinkSession session, CancellationToken cancellation)
    {
        var answer = await session.Grains.GetGrain<IHubGrain>(0).Members().WaitAsync(CallTimeout, time, cancellation);
        if (answer.Status == HubAnswerStatus.Ok)
        {
            return answer;
        }

        Complain(answer.Problem ?? "no reason given");
        return null;
    }

    /// <inheritdoc/>
    public async Task<HubConfiguration> FillAsync(NodeStore store, CancellationToken cancellation)
    {
        await File.WriteAllTextAsync(directory.JoiningMark, "A snapshot of another hub member is being installed here.\n", cancellation);
        return await RepeatAsync(store, (session, stop) => FillAsync(session, store, stop), cancellation);
    }

    /// <inheritdoc/>
    public Task<MemberState?> CopyLogAsync(NodeStore store, LogIndex atLeast, CancellationToken cancellation) =>
        RepeatAsync(store, (session, stop) => CopyLogAsync(session, store, atLeast, stop), cancellation);

    private async Task<MemberState?> CopyLogAsync(LinkSession session, NodeStore store, LogIndex atLeast, CancellationToken cancellation)
    {
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation, session.Lost);
        var leader = await MembersAsync(session, bound.Token);
        RequireMember(leader, store.Progress.Cluster);
        HubProgress? source = null;
        var copied = await new MemberDownload(Identity, store, _logger).CopyLogAsync(
            session.Hello.Node, new GrainLogSource(session), Needed(atLeast, leader),
            async stop =>
            {
                source = await ProgressAsync(session, stop);
                return (ProgressOf(source), source.AppliedTerm);
            },
            bound.Token);
        return copied is var (progress, term) ? new(progress, term, Agreed(source!)) : null;
    }

    /// <summary>
    /// A member that is behind tries until it has a copy. Where it was removed meanwhile, perhaps because there will never be one, that would be for ever. Throws
    /// <see cref="MemberRemovedException"/>.
    /// </summary>
    /// <param name="leader">Null where nobody leads, which says nothing.</param>
    internal void RequireMember(HubMembersAnswer? leader, ClusterUuid own)
    {
        if (leader is not null && !IsMember(leader) && new MembershipAnswer(IsMember: false, InvitedAt: null, leader.Cluster).IsOf(own))
        {
            throw new MemberRemovedException($"'{settings.NodeId}' was removed from the hub while it was behind.");
        }
    }

    private bool IsMember(HubMembersAnswer answer) => answer.Members.Any(member => member.Node == settings.NodeId);

    /// <summary>
    /// The Raft entry that a source must have applied. One that applies slowly can be behind all that the leader keeps of its log, and so would be its copy.
    /// </summary>
    /// <param name="leader">Null where nobody leads: any member that has what this one needs will do, or there might never be a leader.</param>
    internal static LogIndex Needed(LogIndex atLeast, HubMembersAnswer? leader) => leader is not null && leader.AppliedIndex > atLeast ? leader.AppliedIndex : atLeast;

    /// <inheritdoc/>
    public Task<(IncomingSnapshot Snapshot, HubConfiguration Agreed)> ReceiveAsync(NodeStore store, LogIndex atLeast, CancellationToken cancellation) =>
        RepeatAsync(store, (session, stop) => ReceiveAsync(session, store, atLeast, stop), cancellation);

    private async Task<(IncomingSnapshot Snapshot, HubConfiguration Agreed)> ReceiveAsync(
        LinkSession session, NodeStore store, LogIndex atLeast, CancellationToken cancellation)
    {
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation, session.Lost);
        RequireMember(await MembersAsync(session, bound.Token), store.Progress.Cluster);
        var snapshot = await new SnapshotDownload(Identity, store, _logger).ReceiveAsync(
            new GrainSnapshotSource(session), session.Hello.Node, header => header.Progress.AppliedIndex >= atLeast && header.AppliedTerm != default, bound.Token);
        try
        {
            // Asked for after the snapshot was taken: they miss no change up to it.
            return (snapshot, Agreed(await ProgressAsync(session, bound.Token)));
        }
        catch
        {
            snapshot.Dispose();
            throw;
        }
    }

    /// <summary>
    /// What was copied stays over failures, and the next try goes on from there. There is no last one: whoever ended would be started again,
    /// and ask the same.
    /// </summary>
    private async Task<TAnswer> RepeatAsync<TAnswer>(NodeStore store, Func<LinkSession, CancellationToken, Task<TAnswer>> copy, CancellationToken cancellation)
    {
        // What is copied comes on top of the change log that is there. That is cut meanwhile, as always.
        await using var compactor = new LogCompactor(store, static () => [], settings.ToRuntime().Retention, time, loggers.CreateLogger<LogCompactor>());
        compactor.Start();
        for (var tries = 1; ; tries++)
        {
            try
            {
                // A snapshot that was begun can be ended only where it was begun.
                NodeId? begunAt;
                using (var begun = store.OpenIncoming())
                {
                    begunAt = begun.Header?.Source;
                }

                return await AskAsync(session => copy(session, cancellation), cancellation, tries % 2 == 1 ? begunAt : null, turn: tries / TriesAtOne);
            }
            catch (Exception e) when (e is not (OutOfMemoryException or StorageException or MemberRemovedException) && !cancellation.IsCancellationRequested)
            {
                Complain(e.Message);
            }

            await Task.Delay(Pause, time, cancellation);
        }
    }

    private async Task<HubConfiguration> FillAsync(LinkSession session, NodeStore store, CancellationToken cancellation)
    {
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation, session.Lost);
        var leader = await MembersAsync(session, bound.Token);
        HubProgress? source = null;
        async Task<StoreProgress?> AskAsync(CancellationToken stop)
        {
            source = await ProgressAsync(session, stop);

            // A node that lags does not know all that the leader said, and perhaps not that this one lost its vote.
            return source.AppliedIndex < leader!.AppliedIndex || source.Members.Any(member => member.Node == settings.NodeId) ? null : ProgressOf(source);
        }

        return leader is not null
            && await new MemberDownload(Identity, store, _logger).FillAsync(session.Hello.Node, new GrainSnapshotSource(session), new GrainLogSource(session), AskAsync, bound.Token)
            ? Agreed(source!)
            : throw new InvalidOperationException("the reachable members lag the leader, or still count this node as a member");
    }

    private async Task<HubProgress> ProgressAsync(LinkSession session, CancellationToken cancellation) =>
        await session.Grains.GetGrain<IHubGrain>(0).Progress().AsTask().WaitAsync(CallTimeout, time, cancellation);

    private static StoreProgress ProgressOf(HubProgress source) => new()
    {
        Cluster = source.Cluster, Position = source.Position, Chain = source.Chain, AppliedIndex = source.AppliedIndex,
        LogTime = source.LogTime, FeatureLevel = source.FeatureLevel, NextKeyspace = source.NextKeyspace, OperationsFloor = source.OperationsFloor,
    };

    private static HubConfiguration Agreed(HubProgress source) =>
        new([.. source.Members.Select(MemberOf)], source.MembersAsOf) { Invited = [.. source.Invited?.Select(MemberOf) ?? []] };

    private static HubMember MemberOf(HubMemberInfo info) =>
        HubMember.TryCreate(info.Node, info.Endpoint, out var member) ? member : throw new FormatException($"'{info.Endpoint}' is not the Raft endpoint of a member.");

    /// <inheritdoc/>
    public async Task RequestMembershipAsync(CancellationToken cancellation)
    {
        try
        {
            var answer = await AskAsync(
                session => JoinAsync(session.Grains.GetGrain<IHubGrain>(0)).WaitAsync(CallTimeout, time, cancellation), cancellation);
            if (answer.Problem is { } problem)
            {
                Complain(problem);
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
        {
            // It is asked again.
            Complain(e.Message);
        }
    }

    private async Task<HubChangeAnswer> JoinAsync(IHubGrain hub)
    {
        try
        {
            return await hub.JoinAs(settings.NodeId, EntryApplier.SupportedFeatureLevel);
        }
        catch (Exception e) when (e is not (TimeoutException or OutOfMemoryException))
        {
            // A node of the first version does not know that question.
            return await hub.Join(settings.NodeId);
        }
    }

    private void Complain(string why)
    {
        if (_complained.Why != why || time.GetElapsedTime(_complained.At) > ComplainPeriod)
        {
            _complained = (why, time.GetTimestamp());
            LogNoAnswer(why);
        }
    }

    /// <summary>Each question has a link of its own: they are few, and which gateways there are changes.</summary>
    /// <param name="turn">Another number prefers another gateway.</param>
    private async Task<TAnswer> AskAsync<TAnswer>(Func<LinkSession, Task<TAnswer>> ask, CancellationToken cancellation, NodeId? only = null, int turn = 0)
    {
        var gateways = (await locator.FindAllAsync(cancellation)).Where(member => only is null || member.Node == only).Select(member => member.Gateway).ToList();
        if (gateways.Count == 0)
        {
            throw new QuicksilverException(QuicksilverErrorCode.Unavailable, "No other hub member answers at its Raft port. Start one, or check the network.");
        }

        var first = turn % gateways.Count;
        gateways = [.. gateways.Skip(first), .. gateways.Take(first)];

        // What fails is told once, by Complain. A node may ask every second, and its log is to show what it waits for.
        await using var link = new GatewayLink(new() { Gateways = gateways, ConnectTimeout = ConnectTimeout, Transport = settings.Transport }, time, NullLoggerFactory.Instance);
        link.Start();
        return await ask(await link.ConnectAsync(ConnectTimeout, cancellation));
    }

    [LoggerMessage(2, LogLevel.Warning, "No usable response from other hub members: {Why}")]
    private partial void LogNoAnswer(string why);

    [LoggerMessage(3, LogLevel.Warning, "{Why} Waiting for 'qs hub repair {Node}'; this node then rejoins without a restart")]
    private partial void LogAwaitsRepair(string why, NodeId node);

    [LoggerMessage(4, LogLevel.Warning, "The hub was restored from a backup, and {Node} has the data from before. It serves nothing, and joins the restored hub if that is among its Quicksilver:Hub:Members. Otherwise stop it")]
    private partial void LogAwaitsRestoredHub(NodeId node);
}
