using System.Buffers.Binary;
using System.Security.Cryptography;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// The operation ids of the last effective transactions, in memory, rebuilt from the change log at start.
/// Invariant: after entry N the content is a function of the log up to N alone: the last <c>MaxCount</c> records whose log time
/// is not older than <c>MaxAge</c> before the stamp of N. So all members answer a retry alike, however often they restarted.
/// Apply owns it; others may <see cref="Judge"/> at any time.
/// </summary>
internal sealed class IdempotencyTable(OperationWindow window)
{
    private readonly Lock _gate = new();
    private readonly IdempotencyRing _ring = new(window.MaxCount, BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong))));

    public int Count => _ring.Count;

    /// <summary>
    /// Ids issued before this may have been forgotten because there were too many: greater than any id that was. It only grows;
    /// the caller stores it with the state.
    /// </summary>
    public LogTime CountFloor { get; private set; }

    /// <summary>Those of the state before the entry that is applied.</summary>
    internal TimeCorrections Corrections { get; set; } = TimeCorrections.None;

    /// <summary>Fills the memory from the end of the change log.</summary>
    public void Rebuild(View view)
    {
        using var held = _gate.EnterScope();
        _ring.Clear();
        CountFloor = view.Progress.OperationsFloor;
        var oldest = view.Progress.LogTime.Add(-window.MaxAge);

        // From the end, and each record once: it is read with its values, which can be gigabytes.
        using var cursor = view.OpenLog();
        for (var more = cursor.SeekForPrevious(view.Position.Revision); more && _ring.Count < window.MaxCount; more = cursor.Previous())
        {
            var header = RecordView.Parse(cursor.Record).Header;
            if (header.LogTime < oldest)
            {
                break;
            }

            _ring.AddOldest(new(header.OperationId, header.Revision, header.RequestHash, header.LogTime));
        }
    }

    /// <summary>Forgets what is too old at the stamp of the next entry.</summary>
    public void Advance(LogTime now)
    {
        using var held = _gate.EnterScope();
        var oldest = now.Add(-window.MaxAge);
        while (_ring.Count > 0 && _ring.Oldest.LogTime < oldest)
        {
            _ring.RemoveOldest();
        }
    }

    /// <summary>The outcome that an id already has, or null where the command is to be judged.</summary>
    public CommitOutcome? Judge(OperationId id, ChainHash requestHash, LogTime now)
    {
        using var held = _gate.EnterScope();
        if (_ring.TryFind(id, out var first))
        {
            return first.RequestHash == requestHash ? CommitOutcome.Committed(first.Revision) : CommitOutcome.OperationIdReused;
        }

        if (id.IssuedAt > now.Add(window.MaxLead))
        {
            return CommitOutcome.FromFuture;
        }

        return IssuedAt(id, now) < Floor(now) ? CommitOutcome.Expired : null;
    }

    public void Remember(OperationId id, Revision revision, ChainHash requestHash, LogTime logTime)
    {
        using var held = _gate.EnterScope();
        if (_ring.Count >= window.MaxCount)
        {
            var evicted = IssuedAt(_ring.Oldest.Id, _ring.Oldest.LogTime);
            _ring.RemoveOldest();
            CountFloor = evicted >= CountFloor ? new(evicted.Value + 1) : CountFloor;
        }

        _ring.Add(new(id, revision, requestHash, logTime));
    }

    /// <summary>
    /// In log time. After a correction an id may have the time of its caller's wall clock. One from before the correction never counts as
    /// such: the jump may have made the hub forget it.
    /// </summary>
    private LogTime IssuedAt(OperationId id, LogTime now) =>
        !id.HasLogTime && id.IssuedAt >= Corrections.LastAt && Corrections.ToLog(id.IssuedAt) is var log && log <= now.Add(window.MaxLead)
            ? log
            : id.IssuedAt;

    /// <summary>
    /// Ids issued before this may have been forgotten. By age: an id can be in a record that is up to MaxLead older than the id
    /// says, so the floor lies that much above the oldest record that is still remembered.
    /// </summary>
    private LogTime Floor(LogTime now)
    {
        var byAge = now.Value > window.MaxAge.TotalMilliseconds ? now.Add(-window.MaxAge).Add(window.MaxLead) : LogTime.None;
        return byAge > CountFloor ? byAge : CountFloor;
    }
}
