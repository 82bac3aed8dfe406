using System.Text;
using Quicksilver.Api;
using Quicksilver.Cli.Rollouts;
using Quicksilver.Client;
using Quicksilver.Flags;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>
/// One edit of a flag. Invariant: a push carries this edit and no other. So it edits the flag of the stable copy, and afterwards
/// writes back the edits that have not passed all rings.
/// </summary>
internal sealed class FlagWrite(Invocation run, WriteTarget target, string name, FlagEdit edit, bool overridesGuard)
{
    /// <summary>Each attempt that fails is the success of another writer.</summary>
    private const int MaxAttempts = 100;

    private IKeyspace Keyspace => target.Keyspace;

    private bool IsSwitchOff => edit is FlagEdit.Switch { IsOn: false };

    /// <summary>
    /// Changes the flag under the condition that it is as it was read, again if another writer was first. A new flag is on.
    /// </summary>
    public async Task<int> RunAsync(bool mustExist)
    {
        var named = new NamedFlag(run, Keyspace.Name.Value, name, isPushed: target.PushedTo is not null);
        for (var attempt = 1; ; attempt++)
        {
            var (stored, basis) = await ReadAsync();
            if (basis is null && mustExist)
            {
                return await named.NotFoundAsync();
            }

            var edited = Apply(basis ?? Blank(stored));
            var result = await Keyspace.PutAsync(edited.Flag.Name, edited.Text, OptionsFor(stored?.Entry), run.Cancellation);
            if (result.Status == CommitStatus.ConditionFailed && attempt < MaxAttempts)
            {
                continue;
            }

            if (run.Report(result, $"{((basis ?? stored) is null ? "created" : "changed")} {edited.Flag.Name}") != ExitCodes.Ok)
            {
                return ExitCodes.ConditionFailed;
            }

            var code = await FinishAsync(basis, new(edited.Flag.Name, Exists: true), result.Revision);
            if (stored is not null && stored.Text != basis?.Text && stored.Text != edited.Text)
            {
                await WriteBackAsync(stored, edited.Text, result.Revision, mayBePushing: code == ExitCodes.Unknown);
            }

            await (code == ExitCodes.Ok ? named.ExplainAsync(basis ?? stored, edited.Flag, edit) : Task.CompletedTask);
            return code;
        }
    }

    /// <summary>The flag that the write replaces, and the one that is edited.</summary>
    private async Task<(StoredFlag? Stored, StoredFlag? Basis)> ReadAsync()
    {
        var stable = target.PushedTo is null ? null : await FindStableAsync();
        var stored = await new FlagFinder(Keyspace, [], ReadOptions.Linearizable).FindAsync(stable?.Name ?? name, run.Cancellation);
        if (target.PushedTo is null)
        {
            return (stored, stored);
        }

        if (stable is null && stored is not null && !IsSwitchOff && Apply(stored).Text != Apply(Blank(stored)).Text)
        {
            throw new ArgumentException(NamedFlag.Shown(
                $"The flag '{stored.Name}' is new, and has not passed all rings. Nothing was changed. To release all of it at once, "
                + $"edit it in '{Keyspace.Name}' without --now, and run 'qs rollout push {target.PushedTo} {stored.Name}'."));
        }

        return (stable is null || stable.Key == stored?.Key ? stored : null, stable);
    }

    private ValueTask<StoredFlag?> FindStableAsync() =>
        new FlagFinder(run.Client.Keyspace(RolloutNames.Stable(target.PushedTo!)), [], ReadOptions.Linearizable)
            .FindAsync(name, run.Cancellation);

    /// <summary>A new flag, with the spelling of the one that it replaces.</summary>
    private StoredFlag Blank(StoredFlag? stored) =>
        new(stored?.Name ?? name, stored?.Name ?? name, new(Encoding.UTF8.GetBytes(FlagEditor.New(isOn: true)), default, Revision.None));

    private async Task<int> FinishAsync(StoredFlag? basis, WrittenKey key, Revision revision)
    {
        if (target.PushedTo is null || IsSwitchOff || await FindChangeAsync(basis) is not { } problem)
        {
            return await target.FinishAsync(revision, [key]);
        }

        await run.Errors.WriteLineAsync($"qs: {problem}");
        target.ReportNotPushed(key);
        return ExitCodes.ConditionFailed;
    }

    /// <summary>An edit of an older version could take back a kill switch that was pushed meanwhile. Null if there was no change.</summary>
    private async Task<string?> FindChangeAsync(StoredFlag? basis)
    {
        try
        {
            return (await FindStableAsync())?.Text == basis?.Text ? null : "Another change of the flag has reached all rings meanwhile.";
        }
        catch (Exception e) when (e is QuicksilverException or OperationCanceledException)
        {
            return $"The stable copy could not be checked: {e.Message}";
        }
    }

    /// <param name="mayBePushing">Another write would then make the hub refuse the push.</param>
    private async Task WriteBackAsync(StoredFlag stored, string pushed, Revision revision, bool mayBePushing)
    {
        var why = mayBePushing ? "The push may still be running." : "Another writer has changed the flag.";
        try
        {
            var text = stored.Edit(edit).Text;
            if (text == pushed)
            {
                return;
            }

            var options = OptionsFor(stored.Entry with { Revision = revision });
            if (!mayBePushing
                && await Keyspace.PutAsync(stored.Key, text, options, run.Cancellation) is { Status: not CommitStatus.ConditionFailed })
            {
                await run.Errors.WriteLineAsync(
                    NamedFlag.Shown($"qs: '{stored.Name}' has other edits, which were not pushed. They stay in '{Keyspace.Name}'."));
                return;
            }
        }
        catch (Exception e) when (e is QuicksilverException or OperationCanceledException or InvalidFlagException or ArgumentException)
        {
            why = $"{e.Message.TrimEnd('.')}.";
        }

        run.Warn(NamedFlag.Shown($"'{stored.Name}' had other edits, which were not pushed and may be missing in '{Keyspace.Name}' now. "
            + $"{why} To see them, run 'qs get {Keyspace.Name} {stored.Name} --at {stored.Entry.Revision}'."));
    }

    private WriteOptions OptionsFor(Entry? entry) => new()
    {
        IfRevision = entry?.Revision ?? Revision.None,
        IfHistory = entry?.History ?? default,
        Metadata = entry?.Metadata ?? default,
        SkipUnchanged = true,
        OverrideGuard = overridesGuard,
        TimeToLive = entry?.ExpiresAt is { } end
            ? TimeSpan.FromMilliseconds(Math.Max(1, (long)(end - TimeProvider.System.GetUtcNow()).TotalMilliseconds))
            : null,
    };

    private EditedFlag Apply(StoredFlag stored)
    {
        try
        {
            return stored.Edit(edit);
        }
        catch (InvalidFlagException e)
        {
            var key = stored.Name;
            var now = target.PushedTo is null ? "" : " --now";
            var advice = IsSwitchOff ? $"to replace it, run qs put {Keyspace.Name} {key} off{now}" : "correct it with qs put" + now;
            throw new InvalidDataException(NamedFlag.Shown($"The flag '{key}' is invalid: {e.Message}. Nothing was changed; {advice}."));
        }
    }
}
