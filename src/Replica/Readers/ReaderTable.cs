using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>The readers that report to this node, in memory only. Safe for concurrent use.</summary>
/// <remarks>
/// Invariant: a report never evicts the reader of a ring that still reports, nor one of the latest that have become silent.
/// </remarks>
internal sealed class ReaderTable(TimeProvider time, int capacity = ReaderTable.MaxReaders)
{
    public const int MaxReaders = 10_000;

    /// <summary>
    /// After the last report of a reader. The gate and a receipt must still find a silent one after an hour. Also after a shutdown:
    /// another node may have an earlier report, which alone would look like a silent reader.
    /// </summary>
    public static readonly TimeSpan Retention = TimeSpan.FromMinutes(65);

    /// <summary>The least time between two scans of the whole table.</summary>
    private static readonly TimeSpan SweepPeriod = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();

    // The ages of a stored record are relative to its last report.
    private readonly Dictionary<(string Principal, string Id), Stored> _ofRings = [];
    private readonly Dictionary<(string Principal, string Id), Stored> _others = [];
    private long _startedAt = time.GetTimestamp();
    private long? _sweptAt;
    private long? _evictedAt;
    private long? _rejectedAt;

    private readonly record struct Stored(ReaderRecord Record, long At);

    public OperationTable Operations { get; } = new(time);

    private bool IsFull => _ofRings.Count + _others.Count >= capacity;

    /// <summary>The node takes reports from now on.</summary>
    public void Start() => Volatile.Write(ref _startedAt, time.GetTimestamp());

    public bool Has(string principal, string id)
    {
        lock (_gate)
        {
            return _ofRings.ContainsKey((principal, id)) || _others.ContainsKey((principal, id));
        }
    }

    /// <param name="principal">Empty without credentials.</param>
    /// <param name="keyspace">The real name of the cursor's keyspace.</param>
    /// <param name="rollout">Null if that keyspace is not staged.</param>
    public void Add(string principal, KeyspaceName keyspace, ReaderReport report, RolloutState? rollout = null)
    {
        var (key, isRing) = ((principal, report.Id), RolloutNames.AsRing(keyspace.Value) is not null);
        ReaderRecord record;
        lock (_gate)
        {
            var isKnown = _ofRings.Remove(key, out var known) || _others.Remove(key, out known);
            if (IsFull && !TryMakeRoom(isRing))
            {
                _rejectedAt = isRing ? time.GetTimestamp() : _rejectedAt;
                return;
            }

            // Its health with another keyspace says nothing about this one.
            var before = isKnown && known.Record.Keyspace == keyspace
                ? Aged(known)
                : new(principal, report.Id, "", keyspace, default, "", false, default, null, [])
                {
                    Application = Reader.ApplicationOf(report.Name),
                };
            record = After(before, report);
            (isRing ? _ofRings : _others)[key] = new(record, time.GetTimestamp());
        }

        var thrown = rollout is null ? null : report.Exceptions;
        if (report.Operations is { Length: > 0 } || thrown is not null || (isRing && rollout is not null))
        {
            Operations.Add(record, report.Operations ?? [], rollout, thrown);
        }
    }

    private static ReaderRecord After(ReaderRecord before, ReaderReport report)
    {
        var record = before with
        {
            Name = ReportCheck.Clean(report.Name, ReaderReport.MaxNameLength), Revision = report.Cursor.Position.Revision,
            IsShutDown = report is { IsShutdown: true, IsCrashed: false }, Age = TimeSpan.Zero,
            Application = ReportCheck.Clean(
                report.Application.Length > 0 ? report.Application : before.Application, ReaderReport.MaxNameLength),
            Prefixes = ApplicationTally.Bound(report.Prefixes), StartAge = before.StartAge ?? (report.IsStarting ? TimeSpan.Zero : null),
            StartRevision = before.StartAge is null ? report.Cursor.Position.Revision : before.StartRevision,
            IsStarting = report.IsStarting, IsCrashed = report.IsCrashed, Unused = UnusedTally.Bound(report.Unused),
            Requests = report.Requests.Total > 0 ? report.Requests.Bounded() : before.Requests,
            RecentRequests = report.Requests.Total > 0 ? report.RecentRequests.Bounded() : before.RecentRequests,
        };
        if (record.IsShutDown)
        {
            return record;
        }

        if (report is { IsStarting: true, IsCrashed: false })
        {
            return record with { Problem = ReportCheck.Clean(report.Problem, ReaderReport.MaxProblemLength), Reasons = report.Reasons };
        }

        if (report is { IsHealthy: true, IsCrashed: false })
        {
            return record with
            {
                HealthyAge = TimeSpan.Zero, UnhealthyAges = [], Problem = "", Causes = null,
                CauseDurations = null, Reasons = ReaderReasons.None,
            };
        }

        var namesCauses = report is { Causes.Length: > 0, IsCrashed: false };
        int[] causes = namesCauses ? ProblemCauses.Of(report.Causes) : [ProblemCauses.OfText(report.Problem)];
        TimeSpan DurationOf(int cause) =>
            Array.IndexOf(before.Causes ?? [], cause) is >= 0 and var i ? before.CauseDurations![i] + before.Age : TimeSpan.Zero;

        var earlier = before.UnhealthyAges is [var first, _, var last] ? [first, last] : before.UnhealthyAges;
        return record with
        {
            UnhealthyAges = [.. earlier, TimeSpan.Zero], Problem = ReportCheck.Clean(report.Problem, ReaderReport.MaxProblemLength),
            Causes = causes, CauseDurations = Array.ConvertAll(causes, DurationOf), NamesCauses = namesCauses, Reasons = report.Reasons,
        };
    }

    /// <summary>Evicts several readers at a time, so that a flood of new ids does not cost a scan each.</summary>
    private bool TryMakeRoom(bool isForRing)
    {
        Sweep();
        if (IsFull && _others.Count > 0)
        {
            var largest = _others.GroupBy(pair => pair.Key.Principal).MaxBy(group => group.Count())!
                .GroupBy(pair => pair.Value.Record.Keyspace).MaxBy(group => group.Count())!;
            Evict(_others, largest, (largest.Count() / 20) + 1);
        }

        if (IsFull && isForRing && IsOlder(_evictedAt, SweepPeriod))
        {
            _evictedAt = time.GetTimestamp();
            var tenth = (capacity / 10) + 1;
            var longSilent = _ofRings.Where(pair => !pair.Value.Record.IsShutDown && IsOlder(pair.Value.At, ReaderRecord.SilenceLimit))
                .GroupBy(pair => (pair.Key.Principal, pair.Value.Record.Keyspace))
                .SelectMany(group => group.OrderByDescending(pair => pair.Value.At).Skip(tenth));
            Evict(_ofRings, _ofRings.Where(pair => pair.Value.Record.IsShutDown).Concat(longSilent), tenth);
        }

        return !IsFull;
    }

    private static void Evict(
        Dictionary<(string, string), Stored> readers, IEnumerable<KeyValuePair<(string, string), Stored>> candidates, int count)
    {
        foreach (var (key, _) in candidates.OrderBy(pair => pair.Value.At).Take(count).ToList())
        {
            readers.Remove(key);
        }
    }

    public ReaderTableStatus Describe()
    {
        lock (_gate)
        {
            Sweep();
            var collectedFor = time.GetElapsedTime(Volatile.Read(ref _startedAt));
            return new(_ofRings.Count, collectedFor, IsOlder(_rejectedAt, ReaderRecord.SilenceLimit))
            {
                HasOperations = !Operations.IsEmpty,
            };
        }
    }

    public ReaderRecord[] List(Func<KeyspaceName, bool> isWanted)
    {
        lock (_gate)
        {
            Sweep();
            return [.. _ofRings.Values.Concat(_others.Values).Where(stored => isWanted(stored.Record.Keyspace)).Select(Aged)];
        }
    }

    private void Sweep()
    {
        if (IsOlder(_sweptAt, SweepPeriod))
        {
            _sweptAt = time.GetTimestamp();
            Evict(_ofRings, _ofRings.Where(pair => IsOlder(pair.Value.At, Retention)), int.MaxValue);
            Evict(_others, _others.Where(pair => IsOlder(pair.Value.At, Retention)), int.MaxValue);
        }
    }

    private bool IsOlder(long? since, TimeSpan limit) => since is not { } at || time.GetElapsedTime(at) >= limit;

    private ReaderRecord Aged(Stored stored)
    {
        var (record, age) = (stored.Record, time.GetElapsedTime(stored.At));
        return record with
        {
            Age = age, HealthyAge = record.HealthyAge + age, StartAge = record.StartAge + age,
            UnhealthyAges = record.UnhealthyAges is [] ? [] : [.. record.UnhealthyAges.Select(earlier => earlier + age)],
        };
    }
}
