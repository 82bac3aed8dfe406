using Quicksilver.Api;
using Quicksilver.Cli.Rollouts;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>Makes a <see cref="FlagChange"/>, pushes it if that was asked for, and says how each step ended.</summary>
/// <param name="isExact">The user has confirmed the command, so neither similar names nor further effects refuse it.</param>
internal sealed class FlagWrite(Invocation run, WriteTarget target, string name, FlagEdit edit, bool overridesGuard, bool isExact)
{
    private readonly FlagChange _change = new(run.Client, target.Keyspace, target.PushedTo, name, edit, run.Cancellation)
    {
        OverridesGuard = overridesGuard, FindObjection = isExact ? null : DoubtfulEdits.FindObjection,
    };

    public async Task<int> RunAsync(bool mustExist)
    {
        var named = new NamedFlag(run, target.Keyspace.Name.Value, name, isPushed: target.PushedTo is not null);
        var similar = new SimilarFlags(run, target, name);
        var isSwitchOff = edit is FlagEdit.Switch { IsOn: false };
        var written = await BeforeCommitAsync(edit, _change.WriteAsync(mustExist || !isExact));
        if (written is null && !mustExist)
        {
            if (await similar.FindObjectionAsync(isSwitchOff) is { } objection)
            {
                return Removal.NotFound(run, objection);
            }

            written = await _change.WriteAsync(mustExist: false);
        }

        if (written is null)
        {
            return await named.NotFoundAsync();
        }

        var (before, flag) = (written.Basis ?? written.Stored, written.Edited.Flag);
        if (run.Report(written.Result, $"{(before is null ? "created" : "changed")} {flag.Name}") != ExitCodes.Ok)
        {
            return ExitCodes.ConditionFailed;
        }

        var code = await FinishAsync(written);
        await WriteBackAsync(written, mayBePushing: code == ExitCodes.Unknown);
        await (code == ExitCodes.Ok ? named.ExplainAsync(before, flag, edit) : Task.CompletedTask);
        return code == ExitCodes.Ok && isSwitchOff && !isExact && await similar.ReportStillOnAsync(flag.Name) ? ExitCodes.Error : code;
    }

    /// <summary>Awaits a step before which nothing is written. If a kill switch fails in it for lack of the hub, the error says that first.</summary>
    public static async Task<T> BeforeCommitAsync<T>(FlagEdit edit, Task<T> step)
    {
        try
        {
            return await step;
        }
        catch (QuicksilverException e) when (edit is FlagEdit.Switch { IsOn: false }
            && e is { Code: QuicksilverErrorCode.Unavailable, Outcome: WriteOutcome.NotAWrite or WriteOutcome.NotCommitted })
        {
            throw new QuicksilverException(e.Code, $"Nothing was switched off. {e.Message}", e.Outcome, e);
        }
    }

    private async Task<int> FinishAsync(WrittenFlag written)
    {
        var key = new WrittenKey(written.Edited.Flag.Name, Exists: true);
        if (await _change.FindObstacleAsync(written) is not { } problem)
        {
            return await target.FinishAsync(written.Result.Revision, [key]);
        }

        await run.Errors.WriteLineAsync($"qs: {problem}");
        target.ReportNotPushed(key);
        return ExitCodes.ConditionFailed;
    }

    private async Task WriteBackAsync(WrittenFlag written, bool mayBePushing)
    {
        var (hadEdits, problem) = await _change.WriteBackAsync(written, mayBePushing);
        var (stored, keyspace) = (written.Stored!, target.Keyspace.Name);
        if (problem is not null)
        {
            run.Warn($"'{stored.Name}' had other edits, which were not pushed and may be missing in '{keyspace}' now. "
                + $"{problem} To see them, run: qs get {keyspace} {Shell.Word(stored.Name)} --at {stored.Entry.Revision}");
        }
        else if (hadEdits)
        {
            await run.Errors.WriteLineAsync(
                $"qs: '{stored.Name}' has other edits, which were not pushed. They stay in '{keyspace}'.");
        }
    }
}
