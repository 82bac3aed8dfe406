using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Replication;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// The other nodes of the hub, for <see cref="MemberDriver"/>: finds their gateways and calls them over a link, as a client would. Each call is a single attempt, and
/// logs why it failed. One call at a time.
/// </summary>
internal sealed partial class HubPeers(NodeSettings settings, HubLocator locator, TimeProvider time, ILoggerFactory loggers) : IHubPeers
{
    /// <summary>This process has just begun, and what it needs to connect is compiled meanwhile: on a busy machine that takes more than a few seconds.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);

    /// <summary>What is asked again and again is not complained of each time.</summary>
    private static readonly TimeSpan ComplainPeriod = TimeSpan.FromSeconds(10);

    private readonly SourcePatience _patience = new(time);
    private readonly ILogger _logger = loggers.CreateLogger<HubPeers>();
    private (string? Why, long At) _complained;

    // The leader's answer to the last request to join. A question that works in between does not outdate it.
    private string? _joinProblem;

    // Questions and requests so far. An attempt to copy follows a question, so a member that cannot help is not the only one that is tried.
    private int _turn;

    /// <summary>True once the node runs. It truncates its change log itself then, and keeps what its downstreams need.</summary>
    public bool IsServing { get; set; }

    public StartingStep? Step { get; init; }

    private ReplicaIdentity Identity => new(settings.NodeId, settings.Region, settings.GatewayText);

    /// <inheritdoc/>
    public async Task<MembershipAnswer?> AskAsync(CancellationToken cancellation)
    {
        try
        {
            if (await CallAsync(session => MembersAsync(session, cancellation), _turn++, only: null, cancellation) is not { } answer)
            {
                return null;
            }

            var invited = answer.Invited?.FirstOrDefault(member => member.Node == settings.NodeId) is { } info ? MemberOf(info) : null;
            return new(answer.Members.Any(member => member.Node == settings.NodeId), invited?.Endpoint, answer.Cluster)
            {
                InvitedHost = invited?.Host, Applied = answer.AppliedIndex, Committed = answer.CommitTerm == default ? null : new(answer.CommitIndex, answer.CommitTerm),
            };
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
        {
            // A fenced member has logged why it asks. That no restored hub answers is no news.
            if (locator.Fence?.IsReplaced != true)
            {
                Complain(e.Message);
            }

            return null;
        }
    }

    private async Task<HubMembersAnswer?> MembersAsync(LinkSession session, CancellationToken cancellation)
    {
        // After a restore, only the restored hub can say that this node is not a member.
        if (locator.Fence is { IsReplaced: true } fence && await ProgressAsync(session, cancellation) is var source
            && (source.Cluster != fence.Cluster || fence.Newest.Replaces(source.Position.History)))
        {
            return null;
        }

        var answer = await session.Grains.GetGrain<IHubGrain>(0).Members().WaitAsync(CallTimeout, time, cancellation);
        if (answer.Status == HubAnswerStatus.Ok)
        {
            Step?.Explain(_joinProblem);
            return answer;
        }

        Complain(answer.Problem ?? "no reason given");
        return null;
    }

    Task<MemberState?> IHubPeers.CopyLogAsync(NodeStore store, LogIndex atLeast, Action<RaftFloor> copying, CancellationToken cancellation) => CopyAsync<MemberState?>(
        store,
        async (session, stop) =>
        {
            HubProgress? source = null;
            async Task<(StoreProgress, Term)> AskAsync(CancellationToken stop)
            {
                source = await ProgressAsync(session, stop);
                if (source.Cluster == store.Progress.Cluster && source.Position.History == store.Progress.Position.History)
                {
                    copying(new(source.AppliedIndex, source.AppliedTerm));
                }

                return (ProgressOf(source), source.AppliedTerm);
            }

            var copied = await new MemberDownload(Identity, store, _logger).CopyLogAsync(session.Hello.Node, new GrainLogSource(session), atLeast, AskAsync, stop);
            return copied is var (progress, term) ? new(progress, term, Agreed(source!)) : null;
        },
        cancellation);

    /// <inheritdoc/>
    public Task<(IncomingSnapshot Snapshot, HubConfiguration Agreed)> ReceiveAsync(NodeStore store, LogIndex atLeast, CancellationToken cancellation) => CopyAsync(
        store,
        async (session, stop) =>
        {
            var snapshot = await new SnapshotDownload(Identity, store, _logger) { WithKeptRows = true }.ReceiveAsync(
                new GrainSnapshotSource(session), session.Hello.Node, header => MemberDownload.IsUsable(header, atLeast), stop);
            try
            {
                // Asked for after the snapshot was taken: they miss no change up to it.
                return (snapshot, Agreed(await ProgressAsync(session, stop)));
            }
            catch
            {
                snapshot.Dispose();
                throw;
            }
        },
        cancellation);

    private async Task<T> CopyAsync<T>(NodeStore store, Func<LinkSession, CancellationToken, Task<T>> copy, CancellationToken cancellation)
    {
        // What is copied comes on top of the change log that is there. That is truncated meanwhile, as always.
        await using var compactor = IsServing ? null : new LogCompactor(store, static () => [], settings.ToRuntime().Retention, time, loggers.CreateLogger<LogCompactor>());
        compactor?.Start();

        // A snapshot can be continued only at its source. Once that was awaited, every other attempt goes to the next member.
        NodeId? begunAt;
        using (var begun = store.OpenIncoming())
        {
            begunAt = _turn % 2 == 1 || _patience.Left(begun) > TimeSpan.Zero ? begun.Header?.Source : null;
        }

        try
        {
            return await CallAsync(
                async session =>
                {
                    using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation, session.Lost);
                    return await copy(session, bound.Token);
                },
                _turn / 2, begunAt, cancellation);
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
        {
            Complain(e.Message);
            throw;
        }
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
            var answer = await CallAsync(
                session => session.Grains.GetGrain<IHubGrain>(0).JoinAs(settings.NodeId, EntryApplier.SupportedFeatureLevel)
                    .WaitAsync(CallTimeout, time, cancellation),
                _turn++, only: null, cancellation);
            Step?.Explain(_joinProblem = answer.Problem);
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

    private void Complain(string why)
    {
        Step?.Explain(Diagnosis.InShort(why));
        if (_complained.Why != why || time.GetElapsedTime(_complained.At) > ComplainPeriod)
        {
            _complained = (why, time.GetTimestamp());
            LogNoAnswer(why);
        }
    }

    /// <summary>Each question has a link of its own: they are few, and which gateways there are changes.</summary>
    /// <param name="turn">Another number prefers another gateway.</param>
    private async Task<TAnswer> CallAsync<TAnswer>(Func<LinkSession, Task<TAnswer>> ask, int turn, NodeId? only, CancellationToken cancellation)
    {
        var gateways = (await locator.FindAllAsync(cancellation)).Where(member => only is null || member.Node == only).Select(member => member.Gateway).ToList();
        if (gateways.Count == 0)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.Unavailable,
                $"No other hub member answers at its Raft port ({string.Join(", ", locator.Others())}). Start one, or check the network.");
        }

        var first = turn % gateways.Count;
        gateways = [.. gateways.Skip(first), .. gateways.Take(first)];

        // What fails is told once, by Complain. A node may ask every second, and its log is to show what it waits for.
        await using var link = new GatewayLink(new() { Gateways = gateways, ConnectTimeout = ConnectTimeout, Transport = settings.Transport }, time, NullLoggerFactory.Instance);
        link.Start();
        return await ask(await link.ConnectAsync(ConnectTimeout, cancellation));
    }

    [LoggerMessage(2, LogLevel.Warning, "No usable response from other hub members: {Why}. This node retries; remove that cause")]
    private partial void LogNoAnswer(string why);
}
