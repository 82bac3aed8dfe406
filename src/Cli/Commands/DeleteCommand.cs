using System.CommandLine;
using Quicksilver.Api;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Rollouts;
using Quicksilver.Cli.Wording;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs delete</c>: one key, or all with a prefix.</summary>
internal static class DeleteCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = ValueCommands.KeyspaceArgument();
        var key = new AnyText("key")
        {
            Description = "The key: text, or base64 with --key-base64",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var prefix = new Option<string?>("--prefix") { Description = "Instead of a key: all keys with this prefix, at one revision; at most 100,000" };
        var yes = new Option<bool>("--yes") { Description = "Confirm; without it, --prefix only counts the keys" };
        var openPrefix = OpenPrefix.Option();
        var keyBase64 = ValueCommands.KeyIsBase64();
        var ifRevision = ValueCommands.IfRevision();
        var overrideGuard = ValueCommands.OverrideGuard();
        var operationId = ValueCommands.OperationIdOption();
        var now = WriteTarget.NowOption();
        return add(
            new Verb(
                "delete", Needs.Write, "Deletes a key, or all keys with a prefix", "qs delete flags checkout",
                "qs delete flags --prefix shop/ --yes")
            {
                keyspace, key, prefix, yes, openPrefix, keyBase64, ifRevision, overrideGuard, operationId, now,
            },
            async (parsed, run) =>
            {
                var asked = await WriteTarget.OpenAsync(run, parsed.GetRequiredValue(keyspace), parsed.GetValue(now));
                var options = new WriteOptions
                {
                    IfRevision = parsed.GetValue(ifRevision) is { } revision ? new Revision(revision) : null,
                    OverrideGuard = parsed.GetValue(overrideGuard),
                    OperationId = ValueCommands.ParseOperationId(parsed.GetValue(operationId)),
                };
                var deleting = (parsed.GetValue(key), parsed.GetValue(prefix)) switch
                {
                    ({ } one, null) => DeleteAsync(run, asked, ValueCommands.Decode(one, parsed.GetValue(keyBase64), "the key"), options),
                    (null, { } all) when options.IfRevision is not null || parsed.GetValue(keyBase64) =>
                        throw new ArgumentException("--if-revision and --key-base64 cannot be combined with --prefix."),
                    (null, "") => throw new ArgumentException("The prefix is empty. To delete all keys, delete the keyspace: qs keyspace delete."),
                    (null, { } all) => DeletePrefixAsync(run, asked, Key.From(all), parsed.GetValue(yes), parsed.GetValue(openPrefix), options),
                    _ => throw new ArgumentException("Name either a key or a --prefix."),
                };
                return await deleting;
            });
    }

    private static async Task<int> DeleteAsync(Invocation run, WriteTarget target, byte[] key, WriteOptions options)
    {
        await new SegmentCheck().Delete(Key.From(key)).ThrowIfPartingAsync(run, target);
        return await target.ReportAsync(
            await target.Keyspace.DeleteAsync(Key.From(key), options, run.Cancellation), "deleted",
            new WrittenKey(Key.From(key), Exists: false));
    }

    private static async Task<int> DeletePrefixAsync(
        Invocation run, WriteTarget target, Key prefix, bool isSure, bool mayBeOpen, WriteOptions options)
    {
        var keyspace = target.Keyspace;
        if (!mayBeOpen)
        {
            await OpenPrefix.ThrowIfAmbiguousAsync(run, keyspace, prefix);
        }

        List<WrittenKey> pushed = target.PushedTo is null ? [] : await target.ListServedAsync(prefix.Memory)
            .Union(target.ListAsync(keyspace.Name.Value, prefix.Memory)).Take(RolloutOrder.MaxPushedKeys + 1)
            .Select(key => new WrittenKey(key, Exists: false)).ToListAsync(run.Cancellation);
        target.ThrowIfTooMany(pushed.Count);
        await new SegmentCheck { DeletedPrefix = prefix.ToString() }.ThrowIfPartingAsync(run, target);
        if (isSure)
        {
            return await target.ReportAsync(await keyspace.DeletePrefixAsync(prefix, options, run.Cancellation), "deleted", pushed);
        }

        // One more than may go at once is enough to know.
        var count = 0;
        var scan = new ScanOptions { Prefix = prefix.Memory, PageSize = Limits.MaxScanRows };
        await foreach (var _ in keyspace.ScanKeysAsync(scan, run.Cancellation))
        {
            if (++count > Limits.MaxPrefixRows)
            {
                break;
            }
        }

        await run.Errors.WriteLineAsync(count > Limits.MaxPrefixRows
            ? $"qs: more than {Limits.MaxPrefixRows} keys start with '{prefix}': too many to delete at once. Nothing was deleted. Delete longer prefixes, one after the other."
            : DescribePreview(Math.Max(count, pushed.Count), prefix));
        return ExitCodes.Usage;
    }

    private static string DescribePreview(int keys, Key prefix) => keys == 0
        ? $"qs: No key starts with '{prefix}', so there is nothing to delete."
        : $"qs: This would delete {English.Count(keys, "key")} with the prefix '{prefix}'. Nothing was changed. To confirm, add --yes.";
}
