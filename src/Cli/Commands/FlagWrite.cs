using Quicksilver.Api;
using Quicksilver.Cli.Rollouts;
using Quicksilver.Flags;

namespace Quicksilver.Cli.Commands;

/// <summary>Makes a <see cref="FlagChange"/>, pushes it if that was asked for, and says how each step ended.</summary>
internal sealed class FlagWrite(Invocation run, WriteTarget target, string name, FlagEdit edit, bool overridesGuard)
{
    private readonly FlagChange _change =
        new(run.Client, target.Keyspace, target.PushedTo, name, edit, run.Cancellation) { OverridesGuard = overridesGuard };

    public async Task<int> RunAsync(bool mustExist)
    {
        var named = new NamedFlag(run, target.Keyspace.Name.Value, name, isPushed: target.PushedTo is not null);
        if (await WriteAsync(mustExist) is not { } written)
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
        return code;
    }

    /// <summary>The messages can quote a flag, whose control characters must not reach the terminal.</summary>
    private async Task<WrittenFlag?> WriteAsync(bool mustExist)
    {
        try
        {
            return await _change.WriteAsync(mustExist);
        }
        catch (Exception e) when (e is InvalidDataException or ArgumentException && e.Message != e.Message)
        {
            var shown = e.Message;
            throw e is ArgumentException ? new ArgumentException(shown) : new InvalidDataException(shown);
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
                + $"{problem} To see them, run 'qs get {keyspace} {stored.Name} --at {stored.Entry.Revision}'.");
        }
        else if (hadEdits)
        {
            await run.Errors.WriteLineAsync(
                $"qs: '{stored.Name}' has other edits, which were not pushed. They stay in '{keyspace}'.");
        }
    }
}
