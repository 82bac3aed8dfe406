using System.Diagnostics.CodeAnalysis;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Checks the revisions that callers wait for at a table of a staged keyspace. Invariant: one check runs at a time, and all callers
/// with the same revision share its result. Safe for concurrent use.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no handle, and a check may end after its table.")]
internal sealed class StagedChecks
{
    /// <summary>How often a rollout is read while a write is awaited. Its arrival changes the table, and is noticed at once.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    private readonly IAwaitedTable _table;
    private readonly KeyspaceClient _keyspace;
    private readonly KeyspaceStaging _ofWriters;
    private readonly StagedReads _reads;
    private readonly TimeProvider _time;
    private readonly CancellationToken _stop;
    private readonly RecentPositions<StagedWrite> _writes = new();
    private readonly SemaphoreSlim _turn = new(1);
    private LinkSession? _node;

    public StagedChecks(IAwaitedTable table, KeyspaceClient keyspace, IClientKeyspace origin, byte[] prefix, CancellationToken stop)
    {
        (_table, _keyspace, _time, _stop) = (table, keyspace, keyspace.Client.Requests.Time, stop);
        var upstream = origin is IEmbeddedKeyspace embedded ? BorrowedLink.ClientOver(() => embedded.Upstream, _time) : null;
        _reads = new(BorrowedLink.ClientOver(() => _node, _time), upstream, keyspace.Name.Value, prefix, stop);
        _ofWriters = ((KeyspaceClient)origin.Client.Keyspace(_reads.Next)).Staging;
    }

    /// <summary>Null if the revision is known not to be a staged write.</summary>
    public StagedWrite? Find(LogPosition position)
    {
        var implied = _ofWriters.Implied.Find(position);
        if (implied is null && _keyspace.Staging.IsWrite.Find(position) == false)
        {
            return null;
        }

        return _writes.Update(position, known => known is not null && known.Implied == implied ? known : new(position, implied));
    }

    /// <summary>Returns a recent check of the table's present rows.</summary>
    public async ValueTask<StagedCheck> CheckAsync(StagedWrite write, CancellationToken cancellation)
    {
        if (!IsFresh(write))
        {
            // A caller that gives up does not end the check, which the others need.
            await _turn.WaitAsync(cancellation).ConfigureAwait(false);
            await Detached.Run(() => RunInTurnAsync(write)).WaitAsync(cancellation).ConfigureAwait(false);
        }

        return write.Last!;
    }

    private bool IsFresh(StagedWrite write) => write.Last switch
    {
        null => false,
        { Verdict.Arrival: Arrival.Final } => true,
        var last when last.Version != _table.Progress.Version => false,
        var last => last.Verdict.Arrival == Arrival.Present || _time.GetElapsedTime(last.Ended) < Period / 2,
    };

    private async Task RunInTurnAsync(StagedWrite write)
    {
        try
        {
            if (!IsFresh(write))
            {
                var (at, began) = (_table.Progress, _time.GetTimestamp());
                var verdict = await JudgeAsync(write, at).ConfigureAwait(false);
                write.Last = new(verdict, at.Version, began, _time.GetTimestamp());
            }
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task<StagedVerdict> JudgeAsync(StagedWrite write, TableProgress at)
    {
        if (at.Position.History != write.Position.History)
        {
            return new(Arrival.Failed, Problem: StagedWrite.Restored());
        }

        if (write.Implied is null && _reads.HasNoWriteAt(write.Position))
        {
            return new(Arrival.Final);
        }

        try
        {
            _node = await TableNodes.ChooseAsync(_keyspace.Client, at.Position, _stop).ConfigureAwait(false);
            _reads.Begin(at.Cursor);
            var verdict = await write.JudgeAsync(_reads, at.Version).ConfigureAwait(false);
            if (write.Implied is null && verdict.Arrival is not (Arrival.Final or Arrival.Present))
            {
                // A table that happens to have loaded at this revision shows a later one as soon as it can.
                _keyspace.Staging.IsWrite.Update(write.Position, static _ => true);
            }

            return _reads.Position.History == at.Position.History ? verdict : default;
        }
        catch (QuicksilverException e) when (!e.IsTransient && e.Code != QuicksilverErrorCode.ForeignPosition)
        {
            var message = $"The table cannot tell whether it has revision {write.Position.Revision} of '{_reads.Next}'. {e.Message}";
            return new(Arrival.Failed, Problem: new(e.Code, message, inner: e));
        }
        catch (Exception e) when (e is QuicksilverException || _stop.IsCancellationRequested)
        {
            // As for any other revision, the callers wait through an outage.
            return default;
        }
    }
}
