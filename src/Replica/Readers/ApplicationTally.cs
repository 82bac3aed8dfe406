using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>Sorts the readers of one ring by application and problem. It does not know the change: the gate decides what is new.</summary>
internal static class ApplicationTally
{
    /// <summary>Of one ring in one region. With more, the readers are grouped more coarsely.</summary>
    public const int MaxApplications = 200;

    /// <summary>Of one application. With more, the causes of the rarest are not told apart.</summary>
    public const int MaxTroubles = 32;

    private const int MaxPrefixLength = 200, NamedTroubles = MaxTroubles - (int)TroubleKind.FailedStart;

    /// <summary>A reader was last known to be without a problem up to this long before its first report of it.</summary>
    private static readonly TimeSpan ReportPeriod = TimeSpan.FromSeconds(10);

    /// <summary>An instance that has run for longer is a server.</summary>
    private static readonly TimeSpan MaxRunOfJob = TimeSpan.FromMinutes(10);

    private static readonly int[] Silence = [ReaderTrouble.Silence], NotStarted = [2], Various = [4];

    private readonly record struct Trouble(TroubleKind Kind, int[] Causes, TimeSpan Age, Reader Reader);

    /// <summary>Null for all keys. Without keeping more than can be sent on, that is the safe assumption.</summary>
    public static string[]? Bound(string[]? prefixes) => prefixes is { Length: > 0 and <= ReaderReport.MaxPrefixes }
        && Array.TrueForAll(prefixes, prefix => prefix is { Length: > 0 and <= MaxPrefixLength }) ? prefixes : null;

    public static ApplicationReaders[] Of(IEnumerable<Reader> readers)
    {
        var groups = readers.GroupBy(one => (one.Last.Principal, one.Application, string.Join('\n', one.Last.Prefixes ?? []))).ToList();
        if (groups.Count <= MaxApplications)
        {
            return [.. groups.Select(group => Count(group.Key.Application, group.Key.Principal, group.First().Last.Prefixes ?? [], group))];
        }

        // The principals with the most applications lose their detail first, so that they do not hide the readers of others.
        var principals = readers.GroupBy(one => one.Last.Principal).Select(all => all.GroupBy(one => one.Application).ToList())
            .OrderBy(applications => applications.Count).ToList();
        if (principals.Count > MaxApplications)
        {
            return [.. readers.GroupBy(one => one.Application).Index()
                .GroupBy(one => one.Index < MaxApplications - 1 ? one.Item.Key : "", one => one.Item)
                .Select(group => Count(group.Key, "", [], group.SelectMany(all => all)))];
        }

        List<ApplicationReaders> counted = [];
        foreach (var (i, applications) in principals.Index())
        {
            var principal = applications[0].First().Last.Principal;
            counted.AddRange(counted.Count + applications.Count + principals.Count - i - 1 <= MaxApplications
                ? applications.Select(group => Count(group.Key, principal, [], group))
                : [Count("", principal, [], applications.SelectMany(all => all))]);
        }

        return [.. counted];
    }

    private static ApplicationReaders Count(string name, string principal, string[] prefixes, IEnumerable<Reader> readers)
    {
        var (running, witnesses, revision, quiet, start) = (0, 0, long.MaxValue, TimeSpan.Zero, (ReaderRecord?)null);
        List<Trouble> troubles = [];
        List<UnusedKey[]?> unused = [];
        RequestCount requests = default, recent = default;
        TimeSpan? cleanEnd = null;
        foreach (var reader in readers)
        {
            var (last, trouble) = (reader.Last, TroubleOf(reader));
            (requests, recent) = (requests + last.Requests, recent + (last.Age < RequestWindow.Length ? last.RecentRequests : default));
            var isUnconfirmed = trouble is { Kind: TroubleKind.Unhealthy or TroubleKind.Worsened }
                && !IsConfirmed(reader, trouble.Value.Age);
            if (trouble is not null && !isUnconfirmed)
            {
                troubles.Add(trouble.Value);
            }

            if (reader.Health == ReaderHealth.ShutDown && trouble is null && last.Age < (cleanEnd ?? TimeSpan.MaxValue))
            {
                cleanEnd = last.Age;
            }

            if (!last.IsStarting && trouble?.Kind != TroubleKind.FailedStart && reader.StartAge < (start?.StartAge ?? TimeSpan.MaxValue))
            {
                start = reader.First;
            }

            if (IsAlive(reader))
            {
                var unknownFor = isUnconfirmed ? trouble!.Value.Age + ReportPeriod : last.Age;
                (quiet, running) = (unknownFor > quiet ? unknownFor : quiet, running + (last.IsStarting ? 0 : 1));
                if (!last.IsStarting)
                {
                    unused.Add(last.Unused);
                }

                if (!last.IsStarting && (trouble is null || isUnconfirmed || last.NamesCauses))
                {
                    (witnesses, revision) = (witnesses + 1, Math.Min(revision, last.Revision.Value));
                }
            }
        }

        return new(name, principal, prefixes, running, witnesses, revision, quiet, start?.StartAge, troubles is [] ? [] : Group(troubles))
        {
            StartRevision = start?.StartRevision.Value ?? 0, Requests = requests, RecentRequests = recent, Unused = UnusedTally.Of(unused),
            IsJob = AreRuns(readers), CleanEndAge = cleanEnd,
        };
    }

    private static bool IsAlive(Reader reader) => reader.Health is ReaderHealth.Healthy or ReaderHealth.Unhealthy or ReaderHealth.Starting;

    /// <summary>A server that was restarted soon after its start differs from a job by outliving its earlier instances.</summary>
    private static bool AreRuns(IEnumerable<Reader> readers)
    {
        static TimeSpan LifeOf(Reader reader) => (reader.StartAge - reader.Last.Age) ?? TimeSpan.MaxValue;
        if (readers.Any(one => LifeOf(one) > MaxRunOfJob))
        {
            return false;
        }

        var ended = readers.Where(one => !IsAlive(one)).Select(LifeOf).ToList();
        var alive = readers.Where(IsAlive).Select(LifeOf).ToList();
        return ended.Count > (alive.Count == 0 ? 0 : 1) && alive.DefaultIfEmpty().Max() <= (2 * ended.Max()) + ReportPeriod;
    }

    private static Trouble? TroubleOf(Reader reader)
    {
        var last = reader.Last;
        if (reader.UnhealthyAges.Length == 0)
        {
            return reader.Health switch
            {
                ReaderHealth.Starting => new(TroubleKind.Starting, NotStarted, reader.StartAge ?? last.Age, reader),
                ReaderHealth.Silent => new(last.IsStarting ? TroubleKind.FailedStart : TroubleKind.Lost, Silence, last.Age, reader),
                _ => null,
            };
        }

        var (causes, age) = (reader.Causes ?? [ProblemCauses.OfText(reader.Problem)], reader.ProblemAge);
        var wasBetter = reader.LastHealthy is not null || age < reader.UnhealthyAges.Max();
        var isStart = !wasBetter && reader.StartAge is not null;
        return reader.Health switch
        {
            ReaderHealth.Crashed => new(last.IsStarting || isStart ? TroubleKind.FailedStart : TroubleKind.Crashed, causes, age, reader),

            // A program that reports by itself may report a crash as one last problem.
            ReaderHealth.Silent when wasBetter && age <= last.Age => new(TroubleKind.Crashed, causes, age, reader),
            ReaderHealth.Silent => new(TroubleKind.Lost, Silence, last.Age, reader),

            // Orchestrators stop unhealthy instances cleanly, and a short program has no time for a second report.
            ReaderHealth.ShutDown => isStart || (wasBetter && IsConfirmed(reader, age))
                ? new(isStart ? TroubleKind.FailedStart : TroubleKind.Crashed, causes, age, reader)
                : null,
            _ when reader.LastHealthy is not null => new(TroubleKind.Unhealthy, causes, age, reader),
            _ => new(wasBetter ? TroubleKind.Worsened : isStart ? TroubleKind.Starting : TroubleKind.NeverHealthy, causes, age, reader),
        };
    }

    /// <summary>A problem counts from its second report. A text may be another one each time.</summary>
    private static bool IsConfirmed(Reader reader, TimeSpan age) =>
        reader.UnhealthyAges.Length >= 2 && (!reader.Last.NamesCauses || age > reader.UnhealthyAges.Min());

    private static ReaderTrouble[] Group(List<Trouble> troubles)
    {
        var groups = troubles.GroupBy(one => (one.Kind, string.Join(',', one.Causes))).OrderByDescending(group => group.Count()).ToList();
        var rest = groups.Skip(NamedTroubles).SelectMany(group => group).GroupBy(one => one.Kind);
        return [.. groups.Take(NamedTroubles).Select(group => Sum(group, group.First().Causes)), .. rest.Select(all => Sum(all, Various))];
    }

    private static ReaderTrouble Sum(IEnumerable<Trouble> troubles, int[] causes)
    {
        var all = troubles.OrderBy(one => one.Age).ToList();
        var reader = all[0].Reader;
        var example = causes == Silence ? " has stopped reporting" : reader.Problem is "" ? " is not healthy" : $": {reader.Problem}";
        var sum = new ReaderTrouble(
            all[0].Kind, causes, all.Count, [.. all.Take(ReaderTrouble.MaxAges).Select(one => one.Age)], reader.Last.Name + example);
        return sum.HasEnded
            ? sum with { Instances = all.Where(one => one.Age <= ReaderTrouble.Recent).DistinctBy(one => one.Reader.Last.Name).Count() }
            : sum;
    }
}
