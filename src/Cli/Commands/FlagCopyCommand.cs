using System.CommandLine;
using Quicksilver.Api;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Differences;
using Quicksilver.Cli.Import;
using Quicksilver.Cli.Rollouts;
using Quicksilver.Core;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs flag copy</c></summary>
internal static class FlagCopyCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = ValueCommands.KeyspaceArgument();
        var flag = new Argument<string>("flag") { Description = "Name of the flag, which is its key" };
        var to = new Option<string>("--to") { Description = "The keyspace that gets the copy", HelpName = "KEYSPACE", Required = true };
        var yes = new Option<bool>("--yes") { Description = "Confirm; without it the differences are only shown" };
        var force = new Option<bool>("--force") { Description = "Copy although other flags change too, or the copy would differ" };
        var (overrideGuard, now) = (ValueCommands.OverrideGuard(), WriteTarget.NowOption());
        var verb = new Verb(
            "copy", Needs.Write, "Copies a flag with its segments to another keyspace, in one transaction",
            "qs flag copy staging checkout --to flags --yes")
        {
            keyspace, flag, to, yes, force, overrideGuard, now,
        };
        return add(verb, async (parsed, run) =>
        {
            var (source, name) = (parsed.GetRequiredValue(keyspace), parsed.GetRequiredValue(flag));
            var target = await WriteTarget.OpenAsync(run, parsed.GetRequiredValue(to), parsed.GetValue(now));
            if (await FlagCopy.PlanAsync(run.Client.Keyspace(source), name, target.Keyspace, run.Cancellation) is not { } copy)
            {
                return await new NamedFlag(run, source, name).NotFoundAsync();
            }

            await ShowAsync(run, copy);
            if (parsed.GetValue(yes))
            {
                if (copy.Warnings is [_, ..] && copy.Steps.Any(step => step.IsChange) && !parsed.GetValue(force))
                {
                    throw new ArgumentException("Nothing was changed, because of the warnings above. To copy the flag anyway, add --force.");
                }

                return await target.ReportAsync(
                    await copy.CommitAsync(target.Keyspace, parsed.GetValue(overrideGuard), run.Cancellation),
                    $"copied {name}", [.. copy.Steps.Select(step => new WrittenKey(step.After.Key, Exists: true))]);
            }

            var differs = copy.Steps.Any(step => step.IsChange);
            await run.Errors.WriteLineAsync(
                differs ? "qs: Nothing was changed. To copy the flag, add --yes." : "qs: There is no difference.");
            return differs ? ExitCodes.Usage : ExitCodes.Ok;
        });
    }

    private static async Task ShowAsync(Invocation run, FlagCopy copy)
    {
        foreach (var (before, after) in copy.Steps.Where(step => step.IsChange))
        {
            var (old, next) = (before is null ? null : NamedFlag.Describe(before.Read()).Text, NamedFlag.Describe(after.Read()).Text);
            var detail = $"\n  after:  {Terminal.Line(next)}";
            if (old is not null)
            {
                detail = $"\n  before: {Terminal.Line(old)}{detail}\n  definition:"
                    + await ValueDifference.DescribeAsync(before!.Entry, after.Entry, run.Cancellation);
            }

            Preview.Say(run, before is null ? "create" : "update", after.Key, detail, json =>
            {
                json.WriteString("before", old);
                json.WriteString("after", next);
            });
        }

        foreach (var warning in copy.Warnings)
        {
            run.Warn(warning);
        }
    }
}
