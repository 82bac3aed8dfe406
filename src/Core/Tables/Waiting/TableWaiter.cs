using System.Text;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>The calls of <see cref="ITable{T}.WaitForAsync"/> that cannot return at once. Safe for concurrent use.</summary>
internal sealed class TableWaiter
{
    /// <summary>After these rounds a waiter pauses between two, or a distant revision would cost a request for each earlier one.</summary>
    private const int QuickRounds = 8;

    private const int MaxPauseMilliseconds = 100;

    /// <summary>A hold fails only a call of this age: the write may be the correction that ends it, or be pushed next.</summary>
    private static readonly TimeSpan s_holdPatience = TimeSpan.FromSeconds(5);

    private readonly IAwaitedTable _table;
    private readonly KeyspaceClient _keyspace;
    private readonly Session _session;
    private readonly TimeProvider _time;
    private readonly RevisionRequests _first;
    private readonly RevisionRequests _second;
    private readonly Lazy<StagedChecks> _staged;

    /// <param name="keyspace">The one that the table watches.</param>
    /// <param name="origin">The one that the application has opened the table of. It may belong to another client.</param>
    public TableWaiter(IAwaitedTable table, KeyspaceClient keyspace, IClientKeyspace origin, string prefix, CancellationToken stop)
    {
        var bytes = Encoding.UTF8.GetBytes(prefix);
        (_table, _keyspace, _session, _time) = (table, keyspace, origin.Client.SessionState, origin.Client.Requests.Time);
        (_first, _second) = (new(table, keyspace, bytes, stop), new(table, keyspace, bytes, stop));
        _staged = new(() => new(table, keyspace, origin, bytes, stop));
    }

    /// <summary>Returns the <see cref="TableProgress.Version"/> that has the revision, or null if all from now on have it.</summary>
    public async ValueTask<long?> WaitAsync(Revision revision, CancellationToken cancellation)
    {
        var (began, seen) = (_time.GetTimestamp(), _session.Token?.Position ?? default);
        var exists = seen.Revision >= revision && seen.History == _table.Progress.Position.History;
        var at = await ReachAsync(seen with { Revision = revision }, exists, cancellation).ConfigureAwait(false);
        var position = at.Position with { Revision = revision };
        if (!_keyspace.Staging.MayBeStagedAt(position) || _staged.Value.Find(position) is not { } write)
        {
            return null;
        }

        while (true)
        {
            var check = await _staged.Value.CheckAsync(write, cancellation).ConfigureAwait(false);
            var (arrival, problem) = (check.Verdict.Arrival, check.Verdict.Problem);
            if (arrival == Arrival.Failed || (arrival == Arrival.Held && _time.GetElapsedTime(began, check.Began) >= s_holdPatience))
            {
                // The waiters share the verdict, but each needs a stack trace of its own.
                throw new QuicksilverException(problem!.Code, problem.Message, inner: problem.InnerException);
            }

            // Invariant: the check has seen the table's rows only if they are the same before it and at its last read.
            at = await ReachAsync(position with { Revision = check.Verdict.At }, exists: true, cancellation).ConfigureAwait(false);
            if (arrival == Arrival.Final)
            {
                return null;
            }

            if (at.Version != check.Version)
            {
                continue;
            }

            if (arrival == Arrival.Present)
            {
                return at.Version;
            }

            await WaitForNextAsync(at, Task.Delay(StagedChecks.Period, _time, cancellation), cancellation).ConfigureAwait(false);
        }
    }

    /// <param name="wanted">In this history or a later one.</param>
    /// <param name="exists">True if the revision is known to be of this history, so that a later one may lack it.</param>
    private async ValueTask<TableProgress> ReachAsync(LogPosition wanted, bool exists, CancellationToken cancellation)
    {
        var round = Task.CompletedTask;
        for (var rounds = 0; ;)
        {
            var at = _table.Progress;
            var history = at.Position.History;
            if (exists && history != wanted.History)
            {
                throw StagedWrite.Restored();
            }

            var isOfHistory = at.Version > 0 && !wanted.History.Replaces(history);
            if (isOfHistory && at.Position.Revision >= wanted.Revision)
            {
                return at;
            }

            if (isOfHistory && round.IsCompleted)
            {
                round = CatchUpAsync(TimeSpan.FromMilliseconds(Math.Clamp(rounds++ - QuickRounds, 0, MaxPauseMilliseconds)));
            }

            await WaitForNextAsync(at, isOfHistory ? round : at.Next, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Asks both nodes, because one of them may hang or lag.</summary>
    private Task CatchUpAsync(TimeSpan shortest)
    {
        var (first, second) = TableNodes.Of(_keyspace.Client);
        var round = second is null ? _first.JoinAsync(first) : Task.WhenAny(_first.JoinAsync(first), _second.JoinAsync(second));
        return Task.WhenAll(round, Task.Delay(shortest, _time));
    }

    private async ValueTask WaitForNextAsync(TableProgress at, Task other, CancellationToken cancellation)
    {
        // A cancelled call must leave nothing behind at a table that never gets further.
        await Task.WhenAny(at.Next, other.WaitAsync(cancellation)).ConfigureAwait(false);
        cancellation.ThrowIfCancellationRequested();
        ObjectDisposedException.ThrowIf(at.Next.IsCanceled, _table);
    }
}
