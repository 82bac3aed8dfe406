using System.CommandLine;
using Quicksilver.Api;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Rollouts;
using Quicksilver.Client;
using Quicksilver.FeatureManagement;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs flag delete</c></summary>
internal static class FlagDeleteCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = ValueCommands.KeyspaceArgument();
        var flag = new Argument<string>("flag") { Description = "Name of the flag, or segments/NAME for a segment" };
        var force = new Option<bool>("--force") { Description = "Delete a segment although flags use it" };
        var (overrideGuard, now) = (ValueCommands.OverrideGuard(), WriteTarget.NowOption());
        var verb = new Verb(
            "delete", Needs.Write, "Deletes a flag, or a segment that no flag uses",
            "qs flag delete flags checkout", "qs flag delete flags segments/pro")
        {
            keyspace, flag, force, overrideGuard, now,
        };
        return add(verb, async (parsed, run) =>
        {
            var target = await WriteTarget.OpenAsync(run, parsed.GetRequiredValue(keyspace), parsed.GetValue(now));
            var (name, served) = (parsed.GetRequiredValue(flag), run.Client.Keyspace(target.Served));
            Task<StoredFlag?> FindAsync(IKeyspace copy) =>
                new FlagFinder(copy, [], ReadOptions.Linearizable).FindAsync(name, run.Cancellation).AsTask();

            // After a push that has failed, only the rings still have the flag.
            if ((await FindAsync(target.Keyspace) ?? await FindAsync(served)) is not { } stored
                || (Segment.IsName(stored.Name) && stored.Name != name))
            {
                return await new NamedFlag(run, target.Keyspace.Name.Value, name).NotFoundAsync();
            }

            foreach (var copy in Segment.IsName(name) ? new[] { target.Keyspace, served }.DistinctBy(copy => copy.Name) : [])
            {
                CheckUse(run, await SegmentUse.ReadAsync(copy, name, run.Cancellation), name, parsed.GetValue(force));
            }

            var options = new WriteOptions { OverrideGuard = parsed.GetValue(overrideGuard) };
            var result = await target.Keyspace.DeleteAsync(stored.Key, options, run.Cancellation);
            if (result.Status == CommitStatus.Committed && IsOnNowOrLater(stored.Read(), run.Time.GetUtcNow()))
            {
                var key = new UndoScope(stored.Name, IsPrefix: false).Words;
                run.Warn($"the flag '{stored.Name}' was on, so an application that still asks for it loses the feature. For a preview "
                    + $"of the undo, run: qs undo {target.Keyspace.Name} {key} --to {result.Revision.Value - 1}");
            }

            return await target.ReportAsync(result, $"deleted {stored.Name}", new WrittenKey(stored.Key, Exists: false));
        });
    }

    private static bool IsOnNowOrLater(Flag flag, DateTimeOffset now) => flag.IsEnabled
        && FlagDescription.Of(flag, now, TimeZoneInfo.Utc) is not { State: "on", IsForSome: false, Later: [] };

    private static void CheckUse(Invocation run, SegmentUse use, string segment, bool isForced)
    {
        if (use.FlagsOf(segment) is [_, ..] flags)
        {
            var problem = $"The segment '{segment}' is used by {SegmentUse.Listed(flags)}.";
            if (!isForced)
            {
                throw new ArgumentException($"{problem} Nothing was deleted. Take it out of each flag first, or add --force.");
            }

            run.Warn($"{problem} A flag that excludes it is off from now on.");
        }
        else if (!use.IsComplete)
        {
            run.Warn("not all keys of the keyspace could be searched for flags that use the segment.");
        }
    }
}
