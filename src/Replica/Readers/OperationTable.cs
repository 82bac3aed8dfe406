using Quicksilver.Cluster;
using Quicksilver.Core;

namespace Quicksilver.Replica;

/// <summary>
/// Adds up the requests and exceptions that the readers of staged keyspaces report to this node, by application and operation. Its size
/// does not depend on the number of readers. It is in memory only, and thread-safe.
/// </summary>
internal sealed class OperationTable(TimeProvider time)
{
    private const int MaxApplications = 1_000;
    private const int MaxOperations = 10_000;

    /// <summary>One principal must not use up the room of all. A caller with all rights may.</summary>
    private const int MaxApplicationsOfPrincipal = 50;

    private const int MaxOperationsOfApplication = 1_000;

    /// <summary>An application without requests is forgotten when it has not reported for this long.</summary>
    private const double IdleSeconds = 300;

    /// <summary>Operations are chosen at random, so one of them can wait for nine times its fair number of reports.</summary>
    private const double SecondsOfTurn = 90;

    private readonly Lock _gate = new();
    private readonly Dictionary<Source, Application> _applications = [];
    private readonly long _began = time.GetTimestamp();
    private long _minute;
    private int _operations;
    private volatile bool _hasExceptions;

    private readonly record struct Source(string Keyspace, string Name, string Principal, string Prefixes);

    private sealed record Application(string[] Prefixes, Dictionary<string, OperationHistory> Operations, CountedTime Time)
    {
        /// <summary>All operations together, which can be steady although no single one is.</summary>
        public OperationHistory Whole { get; } = new();

        /// <summary>When a report last had no room for further operations.</summary>
        public double? FullAt { get; set; }

        /// <summary>Null if its instances do not count them.</summary>
        public ExceptionHistory? Exceptions { get; set; }
    }

    public bool IsEmpty => Volatile.Read(ref _operations) == 0 && !_hasExceptions;

    /// <summary>Takes each report, because one without requests shows that the application was idle.</summary>
    /// <param name="state">Of the rollouts of the reader's keyspace.</param>
    /// <param name="thrown">The kinds of exceptions; null if the reader does not count them.</param>
    public void Add(ReaderRecord reader, OperationCount[] added, RolloutState? state, string[]? thrown = null)
    {
        lock (_gate)
        {
            var now = Advance();
            if (Follow(reader, state, hasRequests: added.Length > 0, now) is not { } application)
            {
                return;
            }

            application.FullAt = added.Length >= RequestCounter.MaxReported ? now : application.FullAt;
            foreach (var (name, requests) in added.Take(RequestCounter.MaxReported).Where(one => one.Requests.Total > 0))
            {
                var history = FindHistory(application.Operations, ReportCheck.Clean(name, ReaderReport.MaxNameLength));
                history.Add(now, requests.Bounded(), application.Time);
                application.Whole.Add(now, requests.Bounded(), application.Time);
            }

            if (thrown is not null)
            {
                (application.Exceptions ??= new()).Add(thrown, now, application.Time);
                _hasExceptions = true;
            }
        }
    }

    public ApplicationOperations[] List()
    {
        lock (_gate)
        {
            var now = Advance();
            var counting = _applications.Where(pair => pair.Value.Operations.Count > 0 || pair.Value.Exceptions is not null);
            return [.. counting.Select(pair => Describe(pair.Key, pair.Value, now))];
        }
    }

    private static ApplicationOperations Describe(Source source, Application application, double now)
    {
        var time = application.Time;
        var turn = now - application.FullAt < IdleSeconds ? SecondsOfTurn * application.Operations.Count / RequestCounter.MaxReported : 0;
        var operations = application.Operations.Select(one => one.Value.Describe(one.Key, now, time, turn));
        return new(source.Keyspace, source.Name, source.Principal, application.Prefixes, [.. operations], IsComplete: true)
        {
            Pace = application.Whole.Describe("", now, time).Pace, Exceptions = application.Exceptions?.Describe(now, time),
        };
    }

    /// <summary>Returns null if there is no room. The gate then judges all requests of the application together.</summary>
    private Application? Follow(ReaderRecord reader, RolloutState? state, bool hasRequests, double now)
    {
        var application = Find(reader, hasRequests, now);
        var outcome = application?.Time.Follow(state, RolloutNames.AsRing(reader.Keyspace.Value)?.Number ?? 0, now);
        if (application is not null && outcome != CountedTime.Outcome.None)
        {
            foreach (var history in application.Operations.Values.Append(application.Whole).Concat(application.Exceptions?.All ?? []))
            {
                history.EndChange(outcome == CountedTime.Outcome.TakenBack);
            }
        }

        return application;
    }

    private Application? Find(ReaderRecord reader, bool hasRequests, double now)
    {
        var prefixes = reader.Prefixes ?? [];
        var source = new Source(reader.Keyspace.Value, reader.Application ?? "", reader.Principal, string.Join('\n', prefixes));
        if (_applications.TryGetValue(source, out var application))
        {
            return application;
        }

        if (hasRequests && !HasRoomFor(reader.Principal))
        {
            RemoveIdle(reportedBefore: double.MaxValue);
        }

        return HasRoomFor(reader.Principal) ? _applications[source] = new(prefixes, [], new(now)) : null;
    }

    private void RemoveIdle(double reportedBefore)
    {
        foreach (var (source, application) in _applications)
        {
            if (application.Operations.Count == 0 && application.Time.ReportedAt < reportedBefore)
            {
                _applications.Remove(source);
            }
        }
    }

    private bool HasRoomFor(string principal) => _applications.Count < MaxApplications
        && (principal.Length == 0 || _applications.Keys.Count(one => one.Principal == principal) < MaxApplicationsOfPrincipal);

    private OperationHistory FindHistory(Dictionary<string, OperationHistory> operations, string name)
    {
        if (operations.TryGetValue(name, out var history))
        {
            return history;
        }

        var isFull = operations.Count >= MaxOperationsOfApplication || _operations >= MaxOperations;
        if (name.Length == 0 || (isFull && name != RequestCounter.Others))
        {
            return FindHistory(operations, RequestCounter.Others);
        }

        _operations++;
        return operations[name] = new();
    }

    /// <summary>Forgets what is too old, and returns the seconds since the node started.</summary>
    private double Advance()
    {
        var now = time.GetElapsedTime(_began).TotalSeconds;
        var minute = OperationHistory.MinuteOf(now);
        if (minute == _minute)
        {
            return now;
        }

        _minute = minute;
        foreach (var application in _applications.Values)
        {
            application.Whole.Trim(minute);
            application.Exceptions = application.Exceptions?.Trim(now) == true ? application.Exceptions : null;
            foreach (var (name, history) in application.Operations)
            {
                if (!history.Trim(minute))
                {
                    application.Operations.Remove(name);
                    _operations--;
                }
            }
        }

        RemoveIdle(reportedBefore: now - IdleSeconds);
        _hasExceptions = _applications.Values.Any(one => one.Exceptions is not null);
        return now;
    }
}
