using System.CommandLine;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Commands;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli.Rollouts;

/// <summary>The option <c>--wait</c>: waits until every instance that reports has the latest change of a keyspace.</summary>
internal static class Receipt
{
    private const double DefaultSeconds = 10;

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(200);

    public static Option<double> WaitOption()
    {
        var timed = TimeOptions.Seconds("--wait", "", 0, 0.1, 3_600).CustomParser!;
        return new("--wait")
        {
            Description = $"Wait up to this long, by default {DefaultSeconds}s, until all instances that report have the change",
            HelpName = "TIME", Arity = ArgumentArity.ZeroOrOne,
            CustomParser = result => result.Tokens.Count == 0 ? DefaultSeconds : timed(result),
        };
    }

    /// <summary>Returns the last census, and the exit code. It names the instances that lack the change.</summary>
    /// <param name="key">If it is given, only the instances that read this key count.</param>
    public static async Task<(ReaderCensus Census, int Code)> WaitAsync(Invocation run, KeyspaceName keyspace, string? key, double seconds)
    {
        await using var connection = run.Connect();
        var (began, goals) = (run.Time.GetTimestamp(), new Dictionary<KeyspaceName, Revision>());
        while (true)
        {
            var census = await ReaderCensus.TakeAsync(connection, keyspace, run.Deadline, run.Cancellation);

            // Later writes are not waited for.
            bool HasIt(ReaderInstance one) => census.Latest.TryGetValue(one.Keyspace, out var latest)
                && one.Revision >= (goals.TryAdd(one.Keyspace, latest) ? latest : goals[one.Keyspace]);
            var readers = census.Instances.Where(one => one.Health != ReaderHealth.Crashed && (key is null || one.Reads(key))).ToList();
            var lacking = readers.FindAll(one => !HasIt(one));
            var reporting = readers.FindAll(one => one.Health != ReaderHealth.Silent);
            var isComplete = reporting.Count > 0 && !reporting.Exists(lacking.Contains);
            if ((isComplete && census.NotAsked.Count == 0) || run.Time.GetElapsedTime(began).TotalSeconds >= seconds)
            {
                var has = reporting.FindAll(HasIt);
                Name(run, "lacks the change", [.. lacking.Intersect(reporting)]);
                Name(run, "has stopped reporting, and lacks the change if it still runs", [.. lacking.Except(reporting)]);
                Name(run, "is unhealthy, and may have rejected the change", has.FindAll(one => one.Health == ReaderHealth.Unhealthy));
                Say(run, reporting.Count == 0
                    ? $"No instance reports that it reads '{keyspace}', so it is not known who has the change."
                    : $"{has.Count} of {reporting.Count} reporting instances of '{keyspace}' have the change.");
                census.NotAsked.ToList().ForEach(node => Say(run, $"{node.Address} could not be asked for its readers: {node.Why}"));
                return (census, census.NotAsked.Count > 0 ? ExitCodes.Unavailable : isComplete ? ExitCodes.Ok : ExitCodes.Differs);
            }

            await Task.Delay(Period, run.Time, run.Cancellation);
        }
    }

    private static void Name(Invocation run, string what, List<ReaderInstance> instances)
    {
        foreach (var one in instances.Take(NodeReach.MaxNamed))
        {
            Say(run, $"{one.Name} in region {one.Region} {what} (last report {OverviewSummary.Duration(one.Age)} ago).");
        }

        if (instances.Count > NodeReach.MaxNamed)
        {
            Say(run, $"The same holds for {instances.Count - NodeReach.MaxNamed} more instances; 'qs readers' lists all.");
        }
    }

    private static void Say(Invocation run, string text) => run.Errors.WriteLine($"qs: {NamedFlag.Shown(text)}");
}
