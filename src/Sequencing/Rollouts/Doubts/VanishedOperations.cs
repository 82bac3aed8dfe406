using Quicksilver.Core;
using static Quicksilver.Sequencing.BakeTimes;

namespace Quicksilver.Sequencing;

/// <summary>An operation that has lost its callers, who may now get errors from another one.</summary>
/// <param name="Expected">The requests that it should have had since then.</param>
/// <param name="IsProven">True if the errors have clearly taken its place, in this ring only.</param>
internal sealed record VanishedOperation(long Since, double Expected, OperationAnswers Receiver, bool IsProven);

/// <summary>Finds the deleted routes of one application at one moment.</summary>
/// <param name="operations">With and without requests before the change.</param>
internal sealed class VanishedOperations(IReadOnlyCollection<OperationAnswers> operations, BakeTimes times)
{
    /// <summary>An operation that should have had this many requests has not lost them by chance.</summary>
    private const int EnoughRequests = 20;

    /// <summary>More errors than this many for each lost request have another source, such as a scanner.</summary>
    private const int MaxRetries = 4;

    private const int MaxReceivers = 3;

    /// <summary>A shorter gap may be a report that is late.</summary>
    private const long ShortestSilence = 2 * Replacement.ReportMilliseconds;

    /// <summary>The operation that refuses most callers, and those whose unsuccessful answers have risen most.</summary>
    private List<OperationAnswers> Receivers => field ??=
    [
        .. Refusing.OrderByDescending(one => one.WithChange.All.Unsuccessful() - one.WithChange.All.Successes()).Take(1),
        .. Refusing.OrderByDescending(one => new Replacement(one, times.Watched, 0, times).Added).Take(MaxReceivers),
    ];

    /// <summary>Failures have their own rules, and the redirects of a named operation may be the successes of a form.</summary>
    private IEnumerable<OperationAnswers> Refusing =>
        from one in operations
        let all = one.WithChange.All
        where 2 * (all.ClientErrors + (one.Name == RequestCounter.Others ? all.Redirects : 0)) > all.Unsuccessful()
        select one;

    public VanishedOperation? Find(OperationAnswers operation)
    {
        var isWithChange = 10 * operation.WithChange.All.Total < operation.Pace.Active * times.Minutes;
        var since = isWithChange ? times.Watched : (operation.WithChange.AcceptedAt ?? times.Now) + 1;
        var pace = isWithChange ? operation.Pace.Active : operation.Pace.Successes + operation.Pace.Redirects;
        var expected = pace * (times.Now - since) / Minute;
        if (expected < EnoughRequests || times.Now - since < Math.Max(ShortestSilence, 1_000 * operation.Pace.Pause)
            || 10 * operation.WithChange.Since(since).Total >= expected)
        {
            return null;
        }

        var receivers = Receivers.FindAll(one => one != operation);
        if (receivers.Find(one => HasReplaced(one, since, pace)) is { } receiver)
        {
            var elsewhere = receiver.Elsewhere.Since(since).Unsuccessful();
            var isShared = 4 * elsewhere >= expected && operation.Elsewhere.Since(since).Accepted() == 0;
            return new(since, expected, receiver, IsProven: !isShared);
        }

        // Among many bots, nothing tells a deleted route from one that the change has retired.
        return isWithChange && operation.Pace.Steady > 0 && !IsRenamed(expected)
            && receivers.Find(one => MayHaveReplaced(one, pace)) is { } suspect
                ? new(since, expected, suspect, IsProven: false)
                : null;
    }

    /// <summary>True if the bake has been too short to say whether a busy operation still accepts its callers.</summary>
    public bool IsTooEarlyFor(OperationAnswers operation)
    {
        var pace = operation.Pace.Active;
        if (pace * (times.End + times.Extension - times.Watched) / Minute < EnoughRequests)
        {
            return false;
        }

        var since = operation.WithChange.AcceptedAt ?? times.Watched;
        var missing = pace * (times.Now - since) / Minute;
        var isUndecided = missing < 2 * EnoughRequests || times.Now - since <= 3 * ShortestSilence;
        var isSuspect = times.Now - since >= Replacement.ReportMilliseconds
            && Receivers.Exists(one => 5 * new Replacement(one, times.Watched, pace, times).Added >= missing);
        return times.Now - times.Watched < ShortestSilence || (isUndecided && isSuspect);
    }

    private bool HasReplaced(OperationAnswers receiver, long since, double pace)
    {
        var replacement = new Replacement(receiver, since, pace, times);
        return replacement.IsClear() && replacement.Added <= MaxRetries * Math.Max(pace, LostSince(since)) * (times.Now - since) / Minute;
    }

    private bool MayHaveReplaced(OperationAnswers receiver, double pace) =>
        receiver.WithChange.All.ClientErrors > receiver.WithChange.All.Accepted()
        && new Replacement(receiver, times.Watched, pace, times).IsPossible();

    /// <summary>The usual requests per minute of all operations that have accepted none for a while.</summary>
    private double LostSince(long since) => operations.Where(one => !(one.WithChange.AcceptedAt > since + Replacement.ReportMilliseconds))
        .Sum(one => one.Pace.Active);

    /// <summary>A route that was renamed has its successes under a new name.</summary>
    private bool IsRenamed(double expected) =>
        2 * operations.Where(one => one.Pace.Active == 0).Sum(one => one.WithChange.All.Accepted()) >= expected;
}
