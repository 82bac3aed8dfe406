using System.CommandLine;
using Quicksilver.Api;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Rollouts;
using Quicksilver.Cli.Wording;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs undo</c></summary>
internal static class UndoCommand
{
    /// <summary>A larger undo is that of a data set, whose values are not searched for flags.</summary>
    private const int MaxFlags = 1_000;

    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = ValueCommands.KeyspaceArgument();
        var keys = new AnyText("key")
        {
            Description = "One key; a folder, which ends with a slash; or '' for all keys", Arity = ArgumentArity.ZeroOrOne,
        };
        var prefix = new Option<string?>("--prefix") { Description = "Instead of a key: all keys with this prefix" };
        var key = new Option<string?>("--key") { Description = "For one key that ends with a slash" };
        var to = Moment.Option("--to", "State to go back to, as the stable copy served it if the keyspace is staged");
        var change = new Option<long?>("--change")
        {
            Description = "Instead of --to: only the transaction or import of this revision, as qs audit shows it", HelpName = "REVISION",
            Validators = { Checks.AtLeast(1) },
        };
        var yes = new Option<bool>("--yes") { Description = "Confirm; without it the changes are only shown, with their values" };
        var unchangedSince = new Option<long?>("--if-unchanged-since")
        {
            Description = "Only if no key has changed after this revision, which is shown without --yes", Validators = { Checks.AtLeast(0) },
        };
        var inParts = new Option<bool>("--in-parts")
        {
            Description = "Write in batches if the undo does not fit one revision: 250,000 keys or 100 MiB",
        };
        var overrideGuard = ValueCommands.OverrideGuard();
        var now = WriteTarget.NowOption();
        return add(
            new Verb(
                "undo", Needs.Write, "Sets a key, or all keys with a prefix, back to an earlier state",
                "qs undo flags checkout --to 15m", "qs undo flags shop/ --to 15m --yes", "qs undo prices --change 5210")
            {
                keyspace, keys, prefix, key, to, change, yes, unchangedSince, inParts, overrideGuard, now,
            },
            async (parsed, run) =>
            {
                var (moment, revision) = (parsed.GetValue(to), parsed.GetValue(change));
                if ((moment is null) == (revision is null) || (moment is null && parsed.GetValue(now)))
                {
                    throw new ArgumentException((moment is null) == (revision is null)
                        ? "Give either --to or --change."
                        : "--now needs --to, which restores only values that have passed all rings.");
                }

                var scope = (parsed.GetValue(keys), parsed.GetValue(key), parsed.GetValue(prefix), moment) is (null, null, null, null)
                    ? new UndoScope("", IsPrefix: true)
                    : UndoScope.Of(parsed.GetValue(keys), parsed.GetValue(key), parsed.GetValue(prefix));
                var target = await WriteTarget.OpenAsync(run, parsed.GetRequiredValue(keyspace), parsed.GetValue(now));
                var history = (KeyspaceHistory)target.Keyspace.History;
                var staged = await history.FindStagedAsync(run.Cancellation);
                var plan = moment is null
                    ? await UndoOfChange.PlanAsync(run, history, scope, new(revision!.Value))
                    : await PlanToAsync(run, target.Keyspace, staged, scope, moment);
                plan = target.PushedTo is null ? plan : await WithServedKeysAsync(run, target, scope, plan);
                history.ThrowIfOfCertificates(plan);
                await ThrowIfSegmentIsLostAsync(run, target, staged, plan);
                if (!parsed.GetValue(yes))
                {
                    var preview = new UndoPreview(run, target, staged);
                    await preview.WriteAsync(plan.Steps);
                    return await SumUpAsync(run, target.Keyspace, plan, preview.Expired);
                }

                if (parsed.GetValue(unchangedSince) is { } seen && plan.Steps.FirstOrDefault(step => step.ChangedAt.Value > seen) is { } changed)
                {
                    await run.Errors.WriteLineAsync($"qs: '{changed.Key}' has changed at revision {changed.ChangedAt}. Nothing was undone.");
                    return ExitCodes.ConditionFailed;
                }

                return await UndoAsync(run, target, plan with { OverrideGuard = parsed.GetValue(overrideGuard) }, parsed.GetValue(inParts));
            });
    }

    private static async Task<UndoPlan> PlanToAsync(Invocation run, IKeyspace keyspace, StagedPast? staged, UndoScope scope, string moment)
    {
        var history = (KeyspaceHistory)keyspace.History;
        var revision = await Moment.FindAsync(moment, history, run.Cancellation);
        await ThrowIfStagedAsync(run, keyspace.Name.Value, scope, moment);
        var plan = await history.PlanUndoAsync(scope.Start, revision, mayNameWrite: Moment.IsRevision(moment), run.Cancellation);
        Moment.ThrowIfFuture(plan);
        if (staged is not null)
        {
            await run.Errors.WriteLineAsync(
                $"qs: '{staged.Name}' is staged, so keys go back only to values that its stable copy has served.");
        }

        return await scope.NarrowAsync(run, keyspace, plan);
    }

    /// <summary>A key that was created and deleted again needs no undo, but readers may still have it.</summary>
    private static async Task<UndoPlan> WithServedKeysAsync(Invocation run, WriteTarget target, UndoScope scope, UndoPlan plan)
    {
        var (steps, prefix) = (plan.Steps.ToList(), scope.Start);
        target.ThrowIfTooMany(steps.Count);
        await foreach (var key in target.ListServedAsync(prefix).Except(target.ListAsync(target.Keyspace.Name.Value, prefix)))
        {
            if (scope.Has(key) && !steps.Exists(step => step.Key == key) && !plan.Lost.Contains(key)
                && await target.Keyspace.History.ListAsync(key, run.Cancellation).FirstOrDefaultAsync(run.Cancellation) is { } deletion
                && deletion.Revision <= plan.Seen && plan.LostPrefixes.Count == 0)
            {
                steps.Add(new(key, deletion.Revision, IsThere: false, Version: null));
                target.ThrowIfTooMany(steps.Count);
            }
        }

        return plan with { Steps = [.. steps.OrderBy(step => step.Key)] };
    }

    /// <summary>The hub would refuse the write, but only after a plan that shows the changes of one ring.</summary>
    private static async Task ThrowIfStagedAsync(Invocation run, string name, UndoScope scope, string moment)
    {
        if ((await StagedPast.FindAsync(run.Client, name, run.Cancellation))?.Name == name)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.GuardRefused,
                $"Keyspace '{name}' is staged. If the undo cannot wait, add --now. "
                + $"To let it pass the rings, run: qs undo {RolloutNames.Next(name)} {scope.Words} --to {Shell.Word(moment)}");
        }
    }

    private static async Task ThrowIfSegmentIsLostAsync(Invocation run, WriteTarget target, StagedPast? staged, UndoPlan plan)
    {
        var (check, history) = (new SegmentCheck(), (KeyspaceHistory)target.Keyspace.History);
        var steps = plan.Steps.Count > MaxFlags ? [] : plan.Steps;
        await foreach (var (step, entry) in new PastValues(history, staged, run.Cancellation).ReadInOrderAsync(steps))
        {
            _ = entry is null ? check.Delete(step.Key) : check.Put(step.Key, entry.Value.Span);
        }

        await check.ThrowIfPartingAsync(run, target);
    }

    private static async Task<int> SumUpAsync(Invocation run, IKeyspace keyspace, UndoPlan plan, int expired)
    {
        if (await WarnAsync(run, plan) && plan.Steps.Count == 0)
        {
            await run.Errors.WriteLinesAsync(UndoSummary.OfPreview(plan));
            return ExitCodes.Ok;
        }

        if (plan.Steps.Count > Limits.MaxConditions && !await ((KeyspaceClient)keyspace).SupportsBulkAsync(run.Cancellation))
        {
            await run.Errors.WriteLineAsync($"qs: The undo would be written in batches, because {BatchReason.OldHub.Explain()}.");
        }

        await run.Errors.WriteLinesAsync(UndoSummary.OfPreview(plan, expired));
        return plan.Steps.Count == 0 ? ExitCodes.Ok : ExitCodes.Usage;
    }

    private static async Task<int> UndoAsync(Invocation run, WriteTarget target, UndoPlan plan, bool inParts)
    {
        var writer = new UndoWriter((KeyspaceHistory)target.Keyspace.History, plan, run.Cancellation) { InParts = inParts };
        var result = await writer.RunAsync();
        if (result.Transactions > 1)
        {
            await run.Errors.WriteLineAsync(
                $"qs: The undo was written in batches, because {writer.Reason.Explain()}. Readers have seen the states between them.");
        }

        if (run.Json)
        {
            run.WriteJson(json =>
            {
                json.WriteString("outcome", result.Status switch
                {
                    CommitStatus.Committed => "committed",
                    CommitStatus.Unchanged => "unchanged",
                    _ => "conditionFailed",
                });
                json.WriteNumber("keys", result.Keys);
                json.WriteNumber("transactions", result.Transactions);
                json.WriteNumber("revision", result.Revision.Value);
            });
        }
        else if (result.Keys > 0)
        {
            run.WriteLine(UndoSummary.OfResult(target.Keyspace, plan, result, writer.Expired));
        }
        else if (result.Status == CommitStatus.Unchanged)
        {
            run.WriteLine($"nothing to change at revision {result.Revision}");
            if (plan.Steps.FirstOrDefault(step => step is { IsThere: false, Version: not null }) is { } expired)
            {
                run.Warn($"'{expired.Key}' has expired, so it does not come back. To read it, use 'qs get --at {plan.To}'.");
            }
        }

        if (result.Changed is { } changed)
        {
            await run.Errors.WriteLineAsync($"qs: '{changed}' was changed meanwhile. {(result.Keys > 0 ? "The rest was not undone" : "Nothing was undone")}: run the command again.");
            if (result.Keys > 0)
            {
                run.StagedWrites.Add(target.Keyspace.Name.Value, []);
            }

            return ExitCodes.ConditionFailed;
        }

        var code = await target.FinishAsync(
            result.Revision, [.. plan.Steps.Select(step => new WrittenKey(step.Key, Exists: step.Version is not null))]);
        return await WarnAsync(run, plan) && code == ExitCodes.Ok ? ExitCodes.Error : code;
    }

    /// <summary>Says what does not come back; false where all does.</summary>
    private static async Task<bool> WarnAsync(Invocation run, UndoPlan plan)
    {
        // If the change log is complete, only the caller's rights can hide a part of the history.
        var hasLost = await (plan.RetainedFrom.Value <= 1 ? NameHiddenKeysAsync(run, plan) : NameLostKeysAsync(run, plan));
        if (hasLost && !run.HasAllRights)
        {
            await run.Errors.WriteLineAsync("qs: If your rights are limited, you also see no history from before you got them. "
                + "In that case, an administrator may be able to restore these keys.");
        }

        return hasLost;
    }

    private static Task<bool> NameHiddenKeysAsync(Invocation run, UndoPlan plan) => LostKeys.WarnAsync(
        run, plan.Lost,
        key => $"'{key}' cannot be restored: you may not read its earlier history.",
        plan.LostPrefixes,
        prefix => $"All keys with the prefix '{prefix}' were deleted. Those whose history you may not read cannot be restored.");

    private static Task<bool> NameLostKeysAsync(Invocation run, UndoPlan plan) => LostKeys.WarnAsync(
        run, plan.Lost,
        key => $"'{key}' cannot be restored: its history before revision {plan.RetainedFrom} is no longer retained.",
        plan.LostPrefixes,
        prefix => $"All keys with the prefix '{prefix}' were deleted. "
            + $"Those that were last changed before revision {plan.RetainedFrom} cannot be restored.");
}
