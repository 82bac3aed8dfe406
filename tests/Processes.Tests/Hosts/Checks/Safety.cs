using Quicksilver.Testing.Checkers;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>No wrong read, and no acknowledged write lost. Each check returns what it found, for people.</summary>
internal static class Safety
{
    private const int Examples = 3;

    /// <summary>Judges all replies so far. Clients must have no write in flight: a read may have seen it already.</summary>
    public static IEnumerable<string> OfReplies(CallLog log) =>
        log.Calls.GroupBy(call => call.Era).SelectMany(era => OfSessions([.. era]).Concat(OfLinearizableCalls(era)));

    private static IEnumerable<string> OfLinearizableCalls(IEnumerable<Call> calls)
    {
        var history = calls
            .Where(call => call is { Kind: CallKind.Write or CallKind.LinearizableRead, Reply.Outcome: not CallOutcome.Failed })
            .Select(call => new Operation(
                call.Client, call.Key, call.Kind == CallKind.Write ? OperationKind.Put : OperationKind.Get, call.Argument, default,
                call.Reply.IsDone ? OperationResult.Done : OperationResult.Unknown, call.Reply.Value, call.Reply.Revision, call.Called,
                call.Returned));
        var wrong = Linearizability.Check(history).Where(verdict => verdict.Verdict != Verdict.Linearizable);
        return Summary("keys are not linearizable", wrong.Select(verdict => $"{verdict.Key} ({verdict.Verdict})"));
    }

    private static IEnumerable<string> OfSessions(List<Call> calls)
    {
        // A local read promises only a value that was written, so it is a session of its own. So is a write of unknown outcome that a read
        // has seen, which tells its revision.
        var strangers = 0;
        var unknown = calls.Where(call => call.Reply.Outcome == CallOutcome.Unknown).ToDictionary(call => (call.Key, call.Argument));
        var steps = new List<SessionStep>();
        foreach (var call in calls.Where(call => call.Reply.IsDone))
        {
            if (unknown.Remove((call.Key, call.Reply.Value), out var seen))
            {
                steps.Add(new(--strangers, seen.Where, SessionStepKind.Put, seen.Key, seen.Argument, call.Reply.Revision));
            }

            steps.Add(new(
                call.Kind == CallKind.LocalRead ? --strangers : call.Client, call.Where,
                call.Kind == CallKind.Write ? SessionStepKind.Put : SessionStepKind.Read, call.Key, call.Argument ?? call.Reply.Value,
                call.Reply.Revision));
        }

        return Summary("replies break a session guarantee", new SessionGuarantees().Check(steps).Select(violation => violation.ToString()));
    }

    /// <summary>Compares what a node has with what clients were told. The node must be in sync, and clients idle.</summary>
    public static async Task<IEnumerable<string>> OfDataAsync(HostCluster cluster, Host node, CallLog log)
    {
        var rows = await ScanAsync(cluster, node);
        var writes = log.Calls.Where(call => call.Kind == CallKind.Write && call.Key.Contains(CallLog.Unique, StringComparison.Ordinal))
            .ToList();
        var lost = writes.Where(write => write.Reply.IsDone && !log.IsDropped(write)
            && rows.GetValueOrDefault(write.Key) != (write.Argument, write.Reply.Revision.Value));
        var stray = writes.Where(write => rows.ContainsKey(write.Key)
            && (write.Reply.Outcome == CallOutcome.Failed || (write.Reply.IsDone && log.IsDropped(write))));
        return
        [
            .. Summary($"acknowledged writes are lost at {node}", lost.Select(Describe)),
            .. Summary($"writes that were rejected, or dropped by a restore, are at {node}", stray.Select(Describe)),
        ];

        static string Describe(Call write) => $"{write.Key} at revision {write.Reply.Revision} through {write.Where}";
    }

    private static async Task<Dictionary<string, (string? Value, long Revision)>> ScanAsync(HostCluster cluster, Host node)
    {
        var rows = new Dictionary<string, (string?, long)>();
        for (var cursor = ""; cursor is not null;)
        {
            var answer =
                await cluster.Http.GetAsync(node, $"/v1/{HostCluster.Keyspace}?prefix=e&consistency=eventual{cursor}", Limits.Start);
            var page = answer.IsOk ? answer.Json : throw new InvalidOperationException($"The scan at {node} failed: {answer}");
            foreach (var entry in page.GetProperty("entries").EnumerateArray())
            {
                rows[entry.GetProperty("key").GetString()!] =
                    (entry.GetProperty("value").GetString(), entry.GetProperty("revision").GetInt64());
            }

            cursor = page.TryGetProperty("cursor", out var next) ? $"&cursor={Uri.EscapeDataString(next.GetString()!)}" : null;
        }

        return rows;
    }

    private static IEnumerable<string> Summary(string what, IEnumerable<string> cases) =>
        cases.ToList() is { Count: > 0 } all ? [$"{all.Count} {what}, such as: {string.Join("; ", all.Take(Examples))}"] : [];
}
