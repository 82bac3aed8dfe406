using System.Collections.Concurrent;
using System.Diagnostics;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Commits the commands of one client: gives each an operation id, sends it with the same bytes until its outcome is certain, in one call with others, and turns
/// the outcome into a result or an exception.
/// </summary>
/// <param name="reads">The link of reads.</param>
/// <param name="writes">The link of writes, which learns from answers where they should go; null where they go as reads do.</param>
internal sealed class CommitExecutor(RequestExecutor requests, ILink reads, IWriteLink? writes, Session session, QuicksilverClientOptions settings)
{
    /// <summary>One for the process: a node makes a client for each HTTP request.</summary>
    private static readonly OperationIds s_ids = new();

    private readonly ILink _link = writes ?? reads;
    private readonly ConcurrentDictionary<(KeyspaceId Keyspace, LinkSession Session), CommitMerger>? _mergers = settings.MergeCommits ? new() : null;

    /// <summary>Commits one command for an application.</summary>
    /// <param name="operation">What its span is called.</param>
    public ValueTask<CommitResult> CommitAsync(string operation, WriteCommand command, WriteOptions? options, CancellationToken cancellation) =>
        requests.Measure("write").Of(RunAsync(operation, command, options, cancellation));

    private async ValueTask<CommitResult> RunAsync(string operation, WriteCommand command, WriteOptions? options, CancellationToken cancellation)
    {
        var givenId = options?.OperationId;
        var deadline = command.Deadline ?? requests.Begin(options?.Deadline);
        using var span = Traces.Source.StartActivity(operation, ActivityKind.Client)?.SetTag(Traces.KeyspaceTag, command.Keyspace);
        try
        {
            for (var again = true; ; again = false)
            {
                var id = await PrepareAsync(command, options, deadline, cancellation).ConfigureAwait(false);
                var (outcome, context) = await SendAsync(command, id, isKnownId: givenId is not null, deadline, cancellation).ConfigureAwait(false);

                // All reads of the client would wait for a part until it is in their region.
                session.Learn(context, command.IsPart ? default : outcome.Kind == CommitKind.Committed ? context.Position with { Revision = outcome.Revision } : context.Position);
                command.OnAnswer(context.Position);
                if (outcome.Kind == CommitKind.Unchanged)
                {
                    command.OnUnchanged(context.Position with { Revision = outcome.Revision });
                }

                if (ToResult(outcome, id) is { } result)
                {
                    result.Tell(span);
                    return result;
                }

                if (!again || !CanBeginAnew(outcome.Kind, command, isNewId: givenId is null))
                {
                    throw CommitErrorMapper.ToException(outcome, id, command, isKnownId: givenId is not null);
                }
            }
        }
        catch (Exception e) when (span.Fails(e))
        {
            throw;
        }
        catch (QuicksilverException e) when (ThreadPoolWatch.Explain(e, deadline) is { } explained)
        {
            throw explained;
        }
    }

    private static CommitResult? ToResult(CommitOutcome outcome, OperationId id) => outcome.Kind switch
    {
        CommitKind.Committed => new(CommitStatus.Committed, outcome.Revision, id),
        CommitKind.Unchanged => new(CommitStatus.Unchanged, outcome.Revision, id),
        CommitKind.ConditionFailed => new(CommitStatus.ConditionFailed, outcome.Revision, id, outcome.Index),
        _ => null,
    };

    /// <summary>True where the write certainly never happened, and its id or its keyspace is another one the next time.</summary>
    private static bool CanBeginAnew(CommitKind refusal, WriteCommand command, bool isNewId) => refusal switch
    {
        CommitKind.KeyspaceNotFound => command.ForgetKeyspace(),

        // An id that nobody else knows names a write that never happened. The answer has taught the hub's time, so the next id fits.
        CommitKind.Expired or CommitKind.FromFuture => isNewId,
        _ => false,
    };

    private async ValueTask<OperationId> PrepareAsync(
        WriteCommand command, WriteOptions? options, Deadline deadline, CancellationToken cancellation)
    {
        var givenId = options?.OperationId;
        try
        {
            var id = givenId ?? await NewOperationIdAsync(command.Random, options?.Batch, deadline, cancellation).ConfigureAwait(false);
            await command.PrepareAsync(id, deadline, cancellation).ConfigureAwait(false);
            return id;
        }
        catch (QuicksilverException e)
        {
            // Nothing was sent by this call; a write that the caller names may have been sent by an earlier one.
            throw new QuicksilverException(e.Code, e.Message, givenId is null ? WriteOutcome.NotCommitted : WriteOutcome.Unknown, e)
            {
                OperationId = givenId, RetryAfter = e.RetryAfter, Position = e.Position,
            };
        }
    }

    private async ValueTask<OperationId> NewOperationIdAsync(
        ValueId? random, BatchId? batch, Deadline deadline, CancellationToken cancellation)
    {
        if (session.FreshLogTime is not { } logTime)
        {
            var answer = await requests.ReadAsync(PingAsync, null, ReadOptions.Eventual, deadline, cancellation).ConfigureAwait(false);
            var context = answer.Context;
            session.Learn(context, default);
            logTime = context.LogTime;
        }

        return batch?.Next(logTime) ?? (random is { } known ? new(logTime, known.High, known.Low) : s_ids.Next(logTime));

        static async ValueTask<LogTimeAnswer> PingAsync(INodeCalls node) => new(await node.PingAsync().ConfigureAwait(false));
    }

    private sealed record LogTimeAnswer(AnswerContext Context) : IReadAnswer
    {
        public ReadStatus Status => Context.LogTime == LogTime.None ? ReadStatus.Unavailable : ReadStatus.Ok;

        public string Problem =>
            "The region has not reached the hub since it started, so it cannot assign an operation id. Nothing was changed";
    }

    /// <summary>
    /// Sends one command until its outcome is certain, with the same bytes in every try. What is returned was judged by
    /// the hub, and no earlier try of this call can still change it. Everything else ends in a
    /// <see cref="QuicksilverException"/> with the operation id: NotCommitted only where nothing was ever sent or every try was
    /// certainly refused; else Unknown. A cancelled caller gets an <see cref="OperationCanceledException"/>, with that exception
    /// inside where something was sent. Closed meanwhile, it ends in that exception where something was sent, else in an
    /// <see cref="ObjectDisposedException"/>.
    /// </summary>
    internal async ValueTask<(CommitOutcome Outcome, AnswerContext Context)> SendAsync(
        WriteCommand command, OperationId id, bool isKnownId, Deadline deadline, CancellationToken cancellation)
    {
        // Cancelled before it began, it was certainly not sent; later nobody can tell.
        cancellation.ThrowIfCancellationRequested();
        var tries = new CommitRetryPolicy(id, isKnownId, settings, deadline.Limit, command.IfUnknown);
        HistoryId? dismissed = null;
        while (true)
        {
            if (requests.IsClosed)
            {
                throw tries.OnStoppedWaiting("the client was disposed", wasSent: false) ?? (Exception)new ObjectDisposedException(nameof(QuicksilverClient));
            }

            if (!command.OnlyIn.IsNone && (session.History.Replaces(command.OnlyIn) || dismissed == command.OnlyIn))
            {
                var failed = CommitOutcome.ConditionFailed(0, Revision.None);
                return tries.OnAnswer(failed, deadline.Left).Failure is { } unknown ? throw unknown : (failed, default);
            }

            RetryDecision next;
            LinkSession? sentTo = null;
            try
            {
                var link = await _link.ConnectAsync(deadline.Left, cancellation).ConfigureAwait(false);
                sentTo = link;

                // On a slow line, a ping would wait behind a large write.
                using var waiting = command.Bytes.Length <= LinkPair.SmallWriteBytes ? requests.Pair?.BeginWait(isWatch: false) : null;
                var sent = MergerOf(link, command).CommitAsync([command.Bytes], deadline, cancellation);
                var answer = await sent.WaitOrAbandonAsync(link, deadline.Left, requests.Time, cancellation).ConfigureAwait(false);
                dismissed = answer.Context.Dismissed;
                next = tries.OnAnswer(answer.Outcomes[0], deadline.Left);
                if (next is { Failure: null, Pause: null })
                {
                    return (answer.Outcomes[0], answer.Context);
                }
            }
            catch (OperationCanceledException e) when (cancellation.IsCancellationRequested)
            {
                throw tries.OnStoppedWaiting("the caller cancelled it", wasSent: sentTo is not null) is { } uncertain ? StoppedWaiting(uncertain, cancellation) : e;
            }
            catch (QuicksilverException e) when (e.OperationId is null && e.Outcome == WriteOutcome.NotCommitted)
            {
                next = tries.OnNotSent(e, deadline.Left);
            }
            catch (ObjectDisposedException) when (sentTo is null && requests.IsClosed)
            {
                // Closed while it waited for a link: this try sent nothing.
                continue;
            }
            catch (Exception e) when (e is not (QuicksilverException or OutOfMemoryException))
            {
                next = tries.OnUnanswered(e, deadline.Left);
            }

            if (next.Pause is not { } pause)
            {
                throw next.Failure!;
            }

            try
            {
                await Task.Delay(pause, requests.Time, cancellation).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (tries.OnStoppedWaiting(next.Why, wasSent: false) is { } uncertain)
            {
                throw StoppedWaiting(uncertain, cancellation);
            }
        }
    }

    private static OperationCanceledException StoppedWaiting(QuicksilverException uncertain, CancellationToken cancellation) =>
        new("The write was cancelled by the caller and may have happened.", uncertain, cancellation);

    /// <summary>What sends the commands of one keyspace over one session.</summary>
    private CommitMerger MergerOf(LinkSession link, WriteCommand command)
    {
        var shard = command.Shard;
        if (_mergers is null || command.IsPart || !command.OnlyIn.IsNone)
        {
            return NewMerger(link, shard, command.OnlyIn);
        }

        var key = (shard?.Keyspace ?? KeyspaceId.Catalog, link);
        if (_mergers.TryGetValue(key, out var known))
        {
            return known;
        }

        // Those of lost sessions go with the first of a new one.
        foreach (var old in _mergers.Keys.Where(static other => other.Session.Lost.IsCancellationRequested))
        {
            _mergers.TryRemove(old, out CommitMerger? _);
        }

        return _mergers.GetOrAdd(key, NewMerger(link, shard));
    }

    private CommitMerger NewMerger(LinkSession link, ShardId? shard, HistoryId onlyIn = default)
    {
        return new(CallAsync) { Time = requests.Time };

        async Task<CommitManyAnswer> CallAsync(CommitManyRequest request)
        {
            link.Lost.ThrowIfCancellationRequested();
            request = request with
            {
                Cluster = session.Cluster, History = onlyIn.IsNone ? session.History : onlyIn, OnBehalf = session.OnBehalf,
                Authors = session.Writer?.Invoke() is { } author ? [author] : null,
                Credentials = session.Credential is { } credential ? [credential] : null,
                Token = link.Hello.Role == NodeRole.Hub ? null : session.Tokens?.For(CommandBatch.Unpack(request.Commands)),
            };
            var call = shard is { } to ? link.Node.CommitAsync(to, request) : link.Node.CommitKeyspacesAsync(request);
            var answer = await call.AsTask().WaitOrAbandonAsync(link).ConfigureAwait(false);

            // The session may have learned of a restore while the write was in flight.
            answer = session.HasLeft(answer.Context) ? ReplacedHub.Revoke(answer) : answer;
            session.Follow(answer.Context);
            writes?.Learn(link, answer);
            return answer;
        }
    }
}
