using System.Text;
using Quicksilver.Api;
using Quicksilver.Cli.Commands;
using Quicksilver.Cli.Import;
using Quicksilver.Cli.Wording;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Apply;

/// <summary>What <c>qs plan</c> and <c>qs apply</c> were asked for; the options of <see cref="ApplyCommands"/> describe it.</summary>
internal sealed record ApplyRequest(string Keyspace, string Path, InputOptions Input, string Owner, string Note)
{
    public bool IsApply { get; init; }

    public bool KeepsDrift { get; init; }

    public bool OverwritesDrift { get; init; }

    public bool AllowsEmpty { get; init; }

    public bool Prunes { get; init; }

    public bool AllowsParts { get; init; }

    public bool OverridesGuard { get; init; }

    public MaxDelete MaxDelete { get; init; }

    public bool IsKeysOnly { get; init; }

    public bool IsCheck { get; init; }

    public string? PlanId { get; init; }
}

/// <summary>One run. Both commands make the same plan and reject it for the same reasons; only <c>qs apply</c> then commits it.</summary>
internal sealed class ApplyRun(Invocation run, ApplyRequest request)
{
    /// <summary>Of a rejection; standard output has all keys.</summary>
    private const int MaxReasons = 20;

    /// <summary>With so many, the stored keys are loaded while the files are read.</summary>
    private const int ManyFiles = 500;

    private sealed record Rejection(int ExitCode, string Outcome, List<string> Reasons, string Advice);

    private InventoryStore Inventory => field ??= new(run.Client.Keyspace(request.Keyspace), request);

    public async Task<int> RunAsync()
    {
        if (await ReadAndLoadAsync() is not var (desired, stored))
        {
            return ExitCodes.Error;
        }

        var keyspace = run.Client.Keyspace(request.Keyspace);
        var plan = Plan(desired, stored);
        var printer = new PlanPrinter(run, plan, request.IsKeysOnly);
        var mark = new LoadMark(keyspace, Encoding.UTF8.GetBytes(request.Input.Into), LoadKind.Apply);
        await using var list = new ListWriter(keyspace, SettingsOf(plan, stored.IsPrefixEmpty ? mark : null), run.Cancellation);
        var compared = plan.At.Position.Revision;
        await printer.PrintStepsAsync();
        await CheckSegmentsAsync(desired, plan);
        var staged = await new RolloutClient(run.Client).FindAsync(request.Keyspace, ReadOptions.Session, run.Cancellation);
        var readOnly = staged is var (name, _) && RolloutNames.Next(name) != request.Keyspace ? name : null;
        if ((FindRejection(plan, readOnly) ?? await AddAndCheckAsync(keyspace, plan, list)) is { } rejection)
        {
            printer.PrintOutcome(rejection.Outcome, "rejected", compared);
            Complain(rejection.Reasons, rejection.Advice);
            return rejection.ExitCode;
        }

        WarnOfUnknownDeletions(plan, stored);
        if (request.IsApply && readOnly is null)
        {
            Inventory.Change(stored.Inventory.ChangesBy(plan, desired, stored));
        }

        var hadMark = request.IsApply && await mark.ExistsAsync(run.Cancellation);

        // Returns true if the mark of an earlier run stays.
        async Task<bool> FinishAsync()
        {
            await Inventory.WriteAsync(new() { IfHistory = plan.At.Position.History }, run.Cancellation);
            if (mark.IsMarked)
            {
                await mark.EndAsync(run.Cancellation);
            }
            else if (hadMark && await mark.EndIfRepeatedAsync(desired.Values.ContainsKey, run.Cancellation) is { } advice)
            {
                await run.Errors.WriteLineAsync($"qs: The keys were written. {advice}");
                return true;
            }

            return false;
        }

        if (request.IsApply && list.Count > 0)
        {
            return await CommitAsync(list, mark, FinishAsync, printer, compared);
        }

        var readersWait = false;
        if (request.IsApply)
        {
            run.StagedWrites.Add(request.Keyspace, []);
            readersWait = await FinishAsync();
        }

        WarnOfBatches(list);
        var (outcome, text) = list.Count > 0 ? ("planned", "compared with") : ("unchanged", "nothing to change at");
        printer.PrintOutcome(outcome, $"{text} revision {compared}", compared, readersWait);
        return readersWait ? ExitCodes.Error
            : request.IsCheck && plan.Steps.Any(step => step.IsDifference) ? ExitCodes.Differs : ExitCodes.Ok;
    }

    /// <param name="firstLoad">Null if the prefix has keys.</param>
    private ListSettings SettingsOf(ApplyPlan plan, LoadMark? firstLoad) => new()
    {
        // After a restore, the same revision can be another write.
        Options = new() { OverrideGuard = request.OverridesGuard, IfHistory = plan.At.Position.History },
        IfTooLarge = firstLoad is not null ? BatchReason.FirstLoad : request.AllowsParts ? BatchReason.InParts : BatchReason.None,
        BatchRows = Limits.MaxConditions,
        HasAllRights = run.HasAllRights,
        Commit = (conditions, mutations, options, stop) => mutations.Count <= Limits.MaxConditions && mutations.Count == plan.Writes.Count()
            ? Inventory.CommitWithAsync(conditions, mutations, options, stop)
            : run.Client.Keyspace(request.Keyspace).CommitAsync(conditions, mutations, options, stop),
        BeforeBatches = firstLoad is null ? null : () => firstLoad.BeginAsync(run.Cancellation),
        OnWritten = (changes, _) => run.StagedWrites.Add(
            request.Keyspace, changes.Where(change => change.Outcome != RowOutcome.Unchanged).Select(change => change.Key)),
    };

    private async Task CheckSegmentsAsync(DesiredKeys desired, ApplyPlan plan)
    {
        var check = new SegmentCheck();
        foreach (var (key, value) in desired.Values)
        {
            check.Put(key, value);
        }

        foreach (var step in plan.Steps.Where(step => step.Action is ApplyAction.Delete or ApplyAction.Update))
        {
            _ = step.Value is null ? check.Delete(step.Key) : check.Put(step.Key, step.Value, replaces: true);
        }

        await check.ThrowIfPartingAsync(run.Client.Keyspace(request.Keyspace), run.Cancellation);
        await check.WarnAsync(run, request.Keyspace);
    }

    private static string Some(IReadOnlyCollection<Key> keys) => $"'{keys.Min()}'" + (keys.Count > 1 ? $" and {keys.Count - 1} more" : "");

    /// <summary>The keys are from an earlier release, or the hub cannot store an inventory yet.</summary>
    private void WarnOfUnknownDeletions(ApplyPlan plan, StoredKeys stored)
    {
        if (stored.Inventory.IsEmpty && plan.Count(ApplyAction.Create) > 0
            && stored.Entries.Values.Any(entry => ApplyMark.Read(entry.Metadata.Span) is { } mark && mark.Owner == request.Owner
                && (mark.Input is null || plan.Claim.Has(mark.Input))))
        {
            var created = plan.Steps.Where(step => step.Action == ApplyAction.Create).Select(step => step.Key).ToList();
            run.Warn($"owner '{request.Owner}' has no inventory yet, so it is not known whether new keys were deleted by hand before: "
                + $"{Some(created)}. At feature level 10, 'qs apply' stores one; 'qs keyspace undelete' does not restore it.");
        }
    }

    private ApplyPlan Plan(DesiredKeys desired, StoredKeys stored)
    {
        if (desired.KeepStoredNames(stored) is [_, ..] flags)
        {
            run.Warn($"flags that are stored with '.json' keep that name, and applications find them by no other: {Some(flags)}. "
                + "To drop the suffix, delete these keys and apply again.");
        }

        var claim = InputClaim.Of(request, desired, stored);
        if (claim.Kept.Count > 0)
        {
            run.Errors.WriteLine($"qs: Keys that another file or prefix of owner '{request.Owner}' may need are kept: {Some(claim.Kept)}. "
                + "If this input replaces all others below its prefix, add --prune.");
        }

        return ApplyPlanner.Plan(desired, stored, claim, request.OverwritesDrift);
    }

    /// <summary>Null after it has reported bad input, which comes before any error of the cluster.</summary>
    private async Task<(DesiredKeys, StoredKeys)?> ReadAndLoadAsync()
    {
        var isLong = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var reading = Task.Run(() => ReadAsync(isLong));
        if (await Task.WhenAny(isLong.Task, reading) == reading && await reading is null)
        {
            return null;
        }

        using var needless = CancellationTokenSource.CreateLinkedTokenSource(run.Cancellation);
        var loading = StoredKeys.LoadAsync(run, request, Inventory, reading, needless.Token);
        try
        {
            return await reading is { } desired ? (desired, await loading) : null;
        }
        finally
        {
            await needless.CancelAsync();
            await ((Task)loading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <param name="isLong">Completed if there are many files.</param>
    private async Task<DesiredKeys?> ReadAsync(TaskCompletionSource isLong)
    {
        var desired = new DesiredKeys(request.Input);
        try
        {
            var files = InputFiles.List(request.Path);
            if (files.IsDirectory ? request.Input.Format is not null : request.Input.IsRaw)
            {
                throw new ArgumentException("--format is for one file with many keys, and --raw for a directory with one file per key.");
            }

            if (files.Files.Count >= ManyFiles)
            {
                isLong.SetResult();
            }

            await desired.ReadAsync(files, run.Cancellation);
        }
        catch (InvalidDataException e)
        {
            desired.Problems.Add(e.Message);
        }

        if (desired is { Values.Count: 0, Problems.Count: 0 } && !request.AllowsEmpty)
        {
            desired.Problems.Add($"{request.Path}: it has no keys. To delete all keys of owner '{request.Owner}', add --allow-empty.");
        }

        desired.Warnings.ForEach(warning => run.Warn(warning));
        if (desired.Problems.Count > 0)
        {
            Complain(desired.Problems, "");
            return null;
        }

        return desired;
    }

    /// <param name="staged">The staged keyspace, if the run names a copy of it that cannot be written.</param>
    private Rejection? FindRejection(ApplyPlan plan, string? staged)
    {
        List<string> ReasonsOf(ApplyAction action) =>
            [.. plan.Steps.Where(step => step.Action == action)
                .Select(step => $"'{step.Key}' {step.Reason}{(step.Stored is null ? "" : $", at revision {step.Revision}")}.")];

        if (staged is not null && plan.Writes.Any())
        {
            return new(ExitCodes.Guarded, "refused", [$"keyspace '{staged}' is staged."], $"Use '{RolloutNames.Next(staged)}' instead.");
        }

        if (ReasonsOf(ApplyAction.Conflict) is [_, ..] conflicts)
        {
            return new(
                ExitCodes.Error, "conflict", conflicts,
                $"This run is of owner '{request.Owner}'. Correct --owner, or remove these keys from the files.");
        }

        if (!request.KeepsDrift && ReasonsOf(ApplyAction.Drift) is [_, ..] drift)
        {
            return new(ExitCodes.ConditionFailed, "drift", drift,
                "Copy these changes into the files, or add --keep-drift to apply the rest, or --overwrite-drift to let the files win.");
        }

        // With nothing left to write any id will do: this is how a run ends that is repeated after an unknown outcome.
        if (request.PlanId is { } id && plan.Writes.Any() && !id.Equals(plan.Id, StringComparison.OrdinalIgnoreCase))
        {
            return new(
                ExitCodes.ConditionFailed, "planChanged", [$"the plan is now {plan.Id}, not {id}: files, keys or options have changed."],
                "Review the new plan.");
        }

        if (PlanGuards.CheckDeletions(plan, request.MaxDelete, request.OverridesGuard) is { } excess)
        {
            return new(ExitCodes.Guarded, "refused", [excess], $"If the input is complete, repeat the command with {MaxDelete.Option} 100%.");
        }

        return null;
    }

    private async Task<Rejection?> AddAndCheckAsync(IKeyspace keyspace, ApplyPlan plan, ListWriter list)
    {
        try
        {
            foreach (var change in plan.ToChanges(request.Note))
            {
                await list.AddAsync(change);
            }
        }
        catch (QuicksilverException) when (list.IsTooLarge)
        {
            return new(ExitCodes.Usage, "tooLarge", [$"the plan exceeds {BatchReasons.Limit}, so it cannot change at one revision."],
                "Add --in-parts if readers may see a mixture of the old and the new keys.");
        }

        if (await PlanGuards.CheckAsync(run, keyspace, plan, list, request.OverridesGuard) is [_, ..] violations)
        {
            var advice = request.OverridesGuard ? DeletionSum.OverrideNeedsRight : "If you intend this change, add --override-guard.";
            return new(ExitCodes.Guarded, "refused", violations, advice);
        }

        return null;
    }

    private async Task<int> CommitAsync(ListWriter list, LoadMark mark, Func<Task<bool>> finish, PlanPrinter printer, Revision compared)
    {
        try
        {
            await list.WriteAsync();
        }
        catch (Exception e) when (list.Written > 0 && e is QuicksilverException or OperationCanceledException)
        {
            throw list.Interrupted(e, "command", $"Plan and apply again for the rest. {mark.Advice}".TrimEnd());
        }
        finally
        {
            await (list.Written + list.Unknown == 0 ? mark.CancelAsync() : Task.CompletedTask);
        }

        WarnOfBatches(list);
        var revision = list.Revision > compared ? list.Revision : compared;
        if (list.FailedKey is not { } changed)
        {
            var readersWait = await finish();
            var parts = list.Transactions > 1 ? $", in {list.Transactions} transactions" : "";
            printer.PrintOutcome("committed", $"applied at revision {revision}{parts}", revision, readersWait);
            return readersWait ? ExitCodes.Error : ExitCodes.Ok;
        }

        printer.PrintOutcome("conditionFailed", list.Written > 0 ? "partly applied" : "rejected", revision);
        var done = list.Written > 0 ? $"Only {English.Count(list.Written, "key was", "keys were")} applied" : "Nothing was changed";
        await run.Errors.WriteLineAsync(
            $"qs: '{changed}' was written while the command ran. {done}. Run it again. {mark.Advice}".TrimEnd());
        return ExitCodes.ConditionFailed;
    }

    private void WarnOfBatches(ListWriter list)
    {
        if (list.Reason != BatchReason.None)
        {
            run.Warn($"the plan is written in batches, because {list.Reason.Explain()}. Reads can see the states between them.");
        }
    }

    private void Complain(List<string> reasons, string advice)
    {
        foreach (var reason in reasons.Take(MaxReasons))
        {
            run.Errors.WriteLine($"qs: {reason}");
        }

        if (reasons.Count > MaxReasons)
        {
            run.Errors.WriteLine($"qs: and {reasons.Count - MaxReasons} more.");
        }

        run.Errors.WriteLine($"qs: Nothing was changed. {advice}".TrimEnd());
    }
}
