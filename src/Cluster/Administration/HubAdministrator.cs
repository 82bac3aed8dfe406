using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>Who votes in the hub.</summary>
/// <param name="Invited">Nodes that may become members whenever they ask; a member may be among them that is about to be rebuilt.</param>
internal sealed record HubMembership(
    NodeId Leader,
    IReadOnlyList<HubMemberInfo> Members,
    IReadOnlyList<HubMemberInfo> Invited);

/// <summary>What became of a transfer of the leadership.</summary>
/// <param name="Leader">Who leads now.</param>
/// <param name="Problem">Null where that is whom it was to be; else why not.</param>
internal sealed record HubTransfer(NodeId Leader, string? Problem);

/// <summary>Looks at the members of the hub, and changes them. Over gateways of hub nodes. For tools, not for a data path.</summary>
internal sealed class HubAdministrator(IReadOnlyList<string> gateways, TimeProvider time, ILoggerFactory loggers) : IAsyncDisposable
{
    private const string LateAttempt = "An earlier attempt timed out and may still take effect: check 'qs hub list'.";

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    /// <summary>How often a leader is made to give up before a transfer counts as failed. Each time costs an election.</summary>
    private const int MaxTransfers = 5;

    private AdminConnection? _connection;

    /// <summary>Certificate of the caller, with its key and <c>ca.pem</c> beside it; null for a hub without TLS.</summary>
    public string? Certificate { get; init; }

    /// <inheritdoc cref="AdminConnection.Relay"/>
    internal IAdminRelay? Relay { get; init; }

    /// <summary>The grains of a session that are called; the dashboard calls them on behalf of a person.</summary>
    internal Func<LinkSession, IGrainFactory> GrainsOf { get; init; } = static session => session.Grains;

    /// <summary>
    /// The voting members, as the leader knows them. Tries until <paramref name="timeout"/>, because there may be no leader at the
    /// moment; then throws <see cref="QuicksilverException"/> (Unavailable, NotAGateway).
    /// </summary>
    public async Task<HubMembership> MembersAsync(TimeSpan timeout, CancellationToken cancellation) =>
        (await DescribeAsync(timeout, cancellation).ConfigureAwait(false)).Hub;

    /// <summary>As <see cref="MembersAsync"/>, with a sentence about the Raft ports that the leader does not reach, if any.</summary>
    internal async Task<(HubMembership Hub, string? Unreached)> DescribeAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        var answer = await RepeatAsync(
            hub => hub.Members(), answer => answer.Status == HubAnswerStatus.Ok, answer => answer.Problem, timeout, cancellation).ConfigureAwait(false);
        return (new(answer.Leader!.Value, answer.Members, answer.Invited ?? []), answer.Problem);
    }

    /// <summary>
    /// Takes the vote from a member, for good; returns null when it has none, and no invitation to come back, or why the hub refused.
    /// Throws <see cref="QuicksilverException"/> (Unavailable) where it could not be brought about in time; it may still happen.
    /// </summary>
    public Task<string?> RemoveAsync(NodeId node, bool force, TimeSpan timeout, CancellationToken cancellation) => ChangeAsync(
        hub => hub.Remove(node, force), hub => !hub.Members.Concat(hub.Invited).Any(member => member.Node == node), timeout, cancellation);

    /// <summary>
    /// Takes the vote from a member and invites it to come back as a new one; returns null then, or why the hub refused. Throws as
    /// <see cref="RemoveAsync"/>.
    /// </summary>
    public Task<string?> RepairAsync(NodeId node, bool force, TimeSpan timeout, CancellationToken cancellation) => ChangeAsync(
        hub => hub.Repair(node, force),
        hub => hub.Invited.Any(member => member.Node == node) && !hub.Members.Any(member => member.Node == node), timeout, cancellation);

    /// <summary>
    /// Lets a node become a member from that endpoint of its Raft port, whenever it asks; returns null then, or why the hub refused.
    /// Throws as <see cref="RemoveAsync"/>.
    /// </summary>
    public Task<string?> InviteAsync(HubMemberInfo newcomer, TimeSpan timeout, CancellationToken cancellation) => ChangeAsync(
        hub => hub.Invite(newcomer), hub => hub.Members.Concat(hub.Invited).Contains(newcomer), timeout, cancellation);

    /// <summary>
    /// Lets the hub use all that its builds can do; returns null then, or why the hub refused. Members of older builds cannot join any more. Throws as
    /// <see cref="RemoveAsync"/>.
    /// </summary>
    public async Task<string?> UpgradeAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        // The hub has this asked several times while it waits for the versions of the replicas.
        var unanswered = 0;
        var answer = await RepeatAsync(
            async hub =>
            {
                Interlocked.Increment(ref unanswered);
                var told = await hub.Upgrade().ConfigureAwait(false);
                Interlocked.Decrement(ref unanswered);
                return told;
            },
            told => told.Status is HubAnswerStatus.Ok or HubAnswerStatus.Refused, told => told.Problem, timeout, cancellation)
            .ConfigureAwait(false);
        return answer.Status == HubAnswerStatus.Ok ? null : unanswered == 0 ? answer.Problem : $"{answer.Problem} {LateAttempt}";
    }

    /// <summary>
    /// As <see cref="IHubGrain.DismissRestore"/>; returns null, or why the member refused. Throws as <see cref="RemoveAsync"/>.
    /// </summary>
    internal async Task<string?> DismissRestoreAsync(HistoryId history, bool isDryRun, TimeSpan timeout, CancellationToken cancellation)
    {
        var answer = await RepeatAsync(
            hub => hub.DismissRestore(history, isDryRun), answer => answer.Status is HubAnswerStatus.Ok or HubAnswerStatus.Refused,
            answer => answer.Problem, timeout, cancellation).ConfigureAwait(false);
        return answer.Problem;
    }

    /// <summary>As <see cref="IHubGrain.CorrectTime"/>; the answer is Ok or Refused. Throws as <see cref="RemoveAsync"/>.</summary>
    internal Task<HubChangeAnswer> CorrectTimeAsync(TimeSpan timeout, CancellationToken cancellation) => RepeatAsync(
        hub => hub.CorrectTime(new(time.GetUtcNow().ToUnixTimeMilliseconds())),
        answer => answer.Status is HubAnswerStatus.Ok or HubAnswerStatus.Refused, answer => answer.Problem, timeout, cancellation);

    /// <summary>As <see cref="IHubGrain.Move"/>; the answer is Ok or Refused. Throws as <see cref="RemoveAsync"/>.</summary>
    internal Task<HubMoveAnswer> MoveAsync(TimeSpan timeout, CancellationToken cancellation) => RepeatAsync(
        hub => hub.Move(), answer => answer.Status is HubAnswerStatus.Ok or HubAnswerStatus.Refused, answer => answer.Problem, timeout, cancellation);

    /// <param name="isDone">True where the members are as they were to be.</param>
    private async Task<string?> ChangeAsync(
        Func<IHubGrain, Task<HubChangeAnswer>> change, Func<HubMembership, bool> isDone, TimeSpan timeout, CancellationToken cancellation)
    {
        var tries = 0;
        var answer = await RepeatAsync(
            hub =>
            {
                tries++;
                return change(hub);
            },
            answer => answer.Status is HubAnswerStatus.Ok or HubAnswerStatus.Refused, answer => answer.Problem, timeout, cancellation).ConfigureAwait(false);
        if (answer.Status != HubAnswerStatus.Refused)
        {
            return null;
        }

        if (tries == 1)
        {
            return answer.Problem;
        }

        // An earlier try may have done what this one was refused for.
        return isDone(await MembersAsync(timeout, cancellation).ConfigureAwait(false))
            ? null
            : $"{answer.Problem} {LateAttempt}";
    }

    /// <summary>
    /// Makes the leader hand over to a member, or to any other, and returns when one leads. Writes wait for the election meanwhile.
    /// Whoever does not win the election is asked to give up again, at most five times in all. Throws
    /// <see cref="QuicksilverException"/> (Unavailable) where nobody leads when the time is over.
    /// </summary>
    public async Task<HubTransfer> TransferAsync(NodeId? to, TimeSpan timeout, CancellationToken cancellation)
    {
        var start = time.GetTimestamp();
        TimeSpan Left() => Max(timeout - time.GetElapsedTime(start), Pause);
        var first = (await MembersAsync(Left(), cancellation).ConfigureAwait(false)).Leader;
        var leader = first;
        for (var transfers = 0; transfers < MaxTransfers; transfers++)
        {
            var from = leader;
            var answer = await RepeatAsync(
                hub => hub.Transfer(from, to), answer => answer.Status is HubAnswerStatus.Ok or HubAnswerStatus.UnderWay or HubAnswerStatus.Refused,
                answer => answer.Problem, Left(), cancellation).ConfigureAwait(false);
            leader = (await MembersAsync(Left(), cancellation).ConfigureAwait(false)).Leader;
            if (to is { } wanted ? leader == wanted : leader != first)
            {
                return new(leader, null);
            }

            if (answer.Status == HubAnswerStatus.Refused)
            {
                return new(leader, answer.Problem);
            }
        }

        return new(leader, $"'{leader}' won the election each time. It may be the only member that is up to date or reachable: check 'qs status'.");
    }

    /// <summary>
    /// Waits until a node is a member and has what the leader had when it became one. Throws <see cref="QuicksilverException"/>
    /// (Unavailable) when the time is over; it may still become one later.
    /// </summary>
    public async Task WaitForMemberAsync(NodeId node, TimeSpan timeout, CancellationToken cancellation)
    {
        var start = time.GetTimestamp();
        TimeSpan Left() => timeout - time.GetElapsedTime(start);
        while (!(await MembersAsync(Max(Left(), Pause), cancellation).ConfigureAwait(false)).Members.Any(member => member.Node == node))
        {
            if (Left() <= Pause)
            {
                throw new QuicksilverException(
                    QuicksilverErrorCode.Unavailable, $"'{node}' did not join within {timeout.TotalSeconds:0} s. Start its process; it stays approved and joins when it starts.");
            }

            await Task.Delay(Pause, time, cancellation).ConfigureAwait(false);
        }
    }

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;

    private async Task<TAnswer> RepeatAsync<TAnswer>(
        Func<IHubGrain, Task<TAnswer>> ask, Func<TAnswer, bool> isFinal, Func<TAnswer, string?> problemOf, TimeSpan timeout, CancellationToken cancellation)
    {
        var link = (_connection ??= new(gateways, Certificate, time, loggers) { Relay = Relay, Target = AdminTarget.Hub }).Link;
        var start = time.GetTimestamp();
        for (var isRetry = false; ; isRetry = true)
        {
            string why;
            try
            {
                var session = await link.ConnectAsync(ConnectTimeout, cancellation).ConfigureAwait(false);
                if (session.Hello.Role != NodeRole.Hub)
                {
                    throw new QuicksilverException(QuicksilverErrorCode.InvalidRequest, $"{session.Gateway} is '{session.Hello.Node}' of region '{session.Hello.Region}', not a hub node. Use a gateway of the hub.");
                }

                using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation, session.Lost);
                var answer = await ask(GrainsOf(session).GetGrain<IHubGrain>(0))
                    .WaitAsync(CallTimeout, time, bound.Token).ConfigureAwait(false);
                if (isFinal(answer))
                {
                    return answer;
                }

                why = problemOf(answer) ?? "no reason given";
            }
            catch (QuicksilverException e) when (isRetry && typeof(TAnswer) == typeof(HubChangeAnswer)
                && e.Code is QuicksilverErrorCode.AccessDenied or QuicksilverErrorCode.CredentialsNeeded)
            {
                throw new QuicksilverException(
                    QuicksilverErrorCode.OutcomeUnknown, $"{e.Message} An earlier attempt may still take effect: check 'qs hub list'.",
                    WriteOutcome.Unknown, e);
            }
            catch (QuicksilverException e) when (e.Code is QuicksilverErrorCode.InvalidRequest or QuicksilverErrorCode.NotAGateway
                or QuicksilverErrorCode.AccessDenied or QuicksilverErrorCode.CredentialsNeeded)
            {
                throw;
            }
            catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
            {
                // What is asked here may be asked again at will.
                why = e.Message;
            }

            if (time.GetElapsedTime(start) + Pause > timeout)
            {
                throw new QuicksilverException(QuicksilverErrorCode.Unavailable, $"No response from the hub within {timeout.TotalSeconds:0.#} s: {why}.");
            }

            await Task.Delay(Pause, time, cancellation).ConfigureAwait(false);
        }
    }

    public ValueTask DisposeAsync() => _connection?.DisposeAsync() ?? default;
}
