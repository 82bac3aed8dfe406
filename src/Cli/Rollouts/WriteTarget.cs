using System.CommandLine;
using Quicksilver.Cli.Commands;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Rollouts;

/// <summary>A key that a command has put or deleted.</summary>
internal readonly record struct WrittenKey(Key Key, bool Exists);

/// <summary>Where a command with the option <c>--now</c> writes, and the push that follows its write.</summary>
internal sealed class WriteTarget(Invocation run, string keyspace, string? pushedTo)
{
    public IKeyspace Keyspace { get; } = run.Client.Keyspace(keyspace);

    /// <summary>The staged keyspace whose rings get the write at once; null for a plain keyspace, and without the option.</summary>
    public string? PushedTo => pushedTo;

    /// <summary>The keyspace in which the write takes effect at once.</summary>
    public string Served => pushedTo is null ? keyspace : RolloutNames.Stable(pushedTo);

    public static Option<bool> NowOption() => new("--now")
    {
        Description = "If the keyspace is staged: write to KEYSPACE.next, and push that write to all rings at once",
    };

    public static async Task<WriteTarget> OpenAsync(Invocation run, string keyspace, bool isNow)
    {
        if (!isNow)
        {
            return new(run, keyspace, null);
        }

        var name = RolloutNames.AsNext(KeyspaceName.Parse(keyspace).Value) ?? keyspace;
        var next = RolloutNames.Next(name);
        if (name.Length > RolloutNames.MaxLength
            || await run.Client.Catalog.FindAsync(next, ReadOptions.Linearizable, run.Cancellation) is null)
        {
            return new(run, keyspace, null);
        }

        if (await new RolloutClient(run.Client).FindAsync(next, ReadOptions.Session, run.Cancellation) is not null)
        {
            return new(run, next, name);
        }

        // A kill switch that only reached the writers' copy must not look like a success.
        return !run.IsOfPrincipal ? new(run, keyspace, null) : throw new QuicksilverException(
            QuicksilverErrorCode.AccessDenied,
            $"Keyspace '{next}' exists, but these credentials see no rollout of '{name}'. Nothing was changed. {RightsFor(name)}");
    }

    /// <summary>The keys with a prefix that any reader has. Each ring is as the first one or as the stable copy.</summary>
    public IAsyncEnumerable<Key> ListServedAsync(ReadOnlyMemory<byte> prefix) =>
        ListAsync(RolloutNames.Stable(pushedTo!), prefix).Union(ListAsync(RolloutNames.Ring(pushedTo!, 1), prefix));

    public IAsyncEnumerable<Key> ListAsync(string copy, ReadOnlyMemory<byte> prefix) =>
        run.Client.Keyspace(copy).ScanKeysAsync(new() { Prefix = prefix }, run.Cancellation).Select(row => row.Key);

    /// <summary>To be called before the write.</summary>
    public void ThrowIfTooMany(int keys)
    {
        if (keys > RolloutOrder.MaxPushedKeys)
        {
            throw new ArgumentException($"--now pushes at most {RolloutOrder.MaxPushedKeys} keys, and these are more. Nothing was changed. "
                + $"Use longer prefixes, or write to '{keyspace}' without --now.");
        }
    }

    /// <summary>Says how a commit ended, and goes on as <see cref="FinishAsync"/>.</summary>
    public async Task<int> ReportAsync(CommitResult result, string done, params IReadOnlyList<WrittenKey> keys) =>
        run.Report(result, done) is not ExitCodes.Ok and var code ? code : await FinishAsync(result.Revision, keys);

    /// <summary>Pushes the keys if that was asked for, unless another writer has changed one. Returns the exit code.</summary>
    /// <param name="revision">At which the keys were as the command wants them.</param>
    public async Task<int> FinishAsync(Revision revision, IReadOnlyList<WrittenKey> keys)
    {
        var code = pushedTo is null || keys.Count == 0 ? ExitCodes.Ok : await PushAsync(pushedTo, revision, keys);
        if (code == ExitCodes.Unknown)
        {
            Say($"The write was committed to '{keyspace}', but it is not known whether it was pushed. "
                + $"See 'qs rollout diff {pushedTo}', or run the command again.");
        }
        else if (code != ExitCodes.Ok)
        {
            ReportNotPushed(keys);
        }
        else if (pushedTo is null)
        {
            run.StagedWrites.Add(keyspace, keys.Select(key => key.Key));
        }

        return code;
    }

    public void ReportNotPushed(params IReadOnlyList<WrittenKey> keys)
    {
        Say($"The write was committed to '{keyspace}', but NOT pushed. To push it, remove the cause and run the command again.");
        run.StagedWrites.Add(keyspace, keys.Select(key => key.Key));
    }

    private async Task<int> PushAsync(string name, Revision revision, IReadOnlyList<WrittenKey> keys)
    {
        var isOrdered = false;
        try
        {
            var seen = await new RolloutClient(run.Client).ReadForPushAsync(name, [.. keys.Select(key => key.Key)], run.Cancellation);
            foreach (var (written, now) in keys.Zip(seen))
            {
                if (!now.IsAsWritten(revision, written.Exists))
                {
                    Say($"Key '{written.Key}' was changed again in '{keyspace}', or has expired. "
                        + $"'qs rollout push {name} KEY' pushes keys as they are there now.");
                    return ExitCodes.ConditionFailed;
                }
            }

            isOrdered = true;
            return await PushCommand.PushAsync(run, name, seen);
        }
        catch (Exception e) when (e is QuicksilverException or OperationCanceledException)
        {
            // The operation id of the order must not be offered for a retry of the write.
            var cause = e as QuicksilverException ?? e.InnerException as QuicksilverException;
            var text = cause?.Message ?? "The command was interrupted.";
            text = cause?.OperationId is { } id ? KnownTexts.ReplaceRetryAdvice(text, id.ToString(), "") : text;
            Say(KnownTexts.ReplaceNothingChanged(text, "Nothing was pushed")
                + (cause?.Code == QuicksilverErrorCode.AccessDenied ? $" {RightsFor(name)}" : ""));
            return isOrdered && cause?.Outcome != WriteOutcome.NotCommitted ? ExitCodes.Unknown : ExitCodes.Error;
        }
    }

    private static string RightsFor(string name) => $"--now needs the rights --read {name} --read {RolloutNames.Next(name)} "
        + $"--read {RolloutNames.Keyspace} --write {RolloutNames.Keyspace}/{name}/";

    private void Say(string text) => run.Errors.WriteLine($"qs: {text}");
}
