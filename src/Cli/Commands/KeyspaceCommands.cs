using System.CommandLine;
using System.Text;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Wording;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs keyspace create|update|list|delete|undelete|accept-load</c></summary>
internal static class KeyspaceCommands
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = new Command("keyspace", "Creates, changes, lists and deletes keyspaces");
        var name = new Argument<string>("name") { Description = "Name of the keyspace: a-z, 0-9, '.', '_', '-'; at most 63 characters" };
        var shards = new Option<int>("--shards") { Description = "Reserved; has no effect yet (1 to 1,024)", DefaultValueFactory = _ => 1 };
        var newShards = new Option<int?>("--shards") { Description = shards.Description };
        var skip = new Option<bool>("--skip-unchanged") { Description = "Do not create a revision for a write that changes nothing" };

        keyspace.Subcommands.Add(add(
            new Verb(
                "create", Needs.Write, "Creates a keyspace; does nothing if it exists with the same settings",
                "qs keyspace create flags") { name, shards, skip },
            async (parsed, run) => run.Report(
                await run.Client.Catalog.CreateAsync(
                    parsed.GetRequiredValue(name),
                    new() { ShardCount = parsed.GetValue(shards), SkipUnchanged = parsed.GetValue(skip) }, run.Cancellation),
                $"created keyspace {parsed.GetRequiredValue(name)}",
                $"keyspace {parsed.GetRequiredValue(name)} exists already")));
        keyspace.Subcommands.Add(add(
            new Verb(
                "update", Needs.Write, "Changes the given settings of a keyspace, and keeps the others",
                "qs keyspace update flags --skip-unchanged false") { name, newShards, skip },
            async (parsed, run) => run.Report(
                await run.Client.Catalog.UpdateAsync(parsed.GetRequiredValue(name), await ChangedAsync(parsed, run, parsed.GetRequiredValue(name), newShards, skip), run.Cancellation),
                $"changed keyspace {parsed.GetRequiredValue(name)}",
                $"keyspace {parsed.GetRequiredValue(name)} has these settings already")));
        var yes = Confirmation.YesOption();
        keyspace.Subcommands.Add(add(
            new Verb("delete", Needs.Write, "Deletes a keyspace and all its keys", "qs keyspace delete flags") { name, yes },
            async (parsed, run) =>
            {
                var deleted = parsed.GetRequiredValue(name);
                await Confirmation.RequireAsync(run, parsed.GetValue(yes), "This deletes the keyspace and all its keys in all regions.", deleted);
                return run.Report(await run.Client.Catalog.DeleteAsync(deleted, run.Cancellation), $"deleted keyspace {deleted}");
            }));
        var into = new Option<string?>("--into") { Description = "The keyspace that gets the keys; by default one of the same name" };
        keyspace.Subcommands.Add(add(
            new Verb(
                "undelete", Needs.Write, "Restores a deleted keyspace from the change log; overwrites no key",
                "qs keyspace undelete flags") { name, into },
            (parsed, run) => UndeleteAsync(run, parsed.GetRequiredValue(name), parsed.GetValue(into))));
        var prefix = new Option<string>("--prefix") { Description = "The prefix that was being loaded", DefaultValueFactory = _ => "" };
        keyspace.Subcommands.Add(add(
            new Verb(
                "accept-load", Needs.Write, "Lets tables, settings and flags have the keys of an unfinished import, apply or undelete",
                "qs keyspace accept-load flags") { name, prefix },
            (parsed, run) => AcceptLoadAsync(run, parsed.GetRequiredValue(name), parsed.GetRequiredValue(prefix))));
        keyspace.Subcommands.Add(add(new Verb(
            "list", Needs.Read, "Lists all keyspaces in name order", "qs keyspace list"), (_, run) => ListAsync(run)));
        keyspace.Subcommands.Add(SizeCommand.Build(add));
        return keyspace;
    }

    private static async Task<int> UndeleteAsync(Invocation run, string name, string? into)
    {
        var result = await run.Client.Catalog.UndeleteAsync(name, into, new KeyProgress(run.Errors), run.Cancellation);
        run.StagedWrites.Add(into ?? name, []);
        if (!result.IsAtomicForTables && result.Keys > 0)
        {
            run.Warn("tables, settings and flags may have lacked keys until now. They wait for an undelete only from feature level 10 "
                + "on, and if the caller may write the whole keyspace.");
        }

        if (run.Json)
        {
            run.WriteJson(json =>
            {
                json.WriteNumber("deletedAt", result.DeletedAt.Value);
                json.WriteNumber("keys", result.Keys);
                json.WriteNumber("existingKeys", result.ExistingKeys);
                json.WriteNumber("transactions", result.Transactions);
            });
        }
        else
        {
            var kept = result.ExistingKeys > 0 ? $" Left {English.Count(result.ExistingKeys, "existing key")} unchanged." : "";
            var batches = result.Transactions > 1 ? $" They did not fit one revision, and took {result.Transactions}." : "";
            run.WriteLine(
                $"Restored {English.Count(result.Keys, "key")} to keyspace '{into ?? name}' "
                    + $"from before the deletion at revision {result.DeletedAt}.{batches}{kept}");
        }

        return ExitCodes.Ok;
    }

    private static async Task<int> AcceptLoadAsync(Invocation run, string name, string prefix)
    {
        var result = await LoadMark.RemoveAllAsync(run.Client.Keyspace(name), Encoding.UTF8.GetBytes(prefix), run.Cancellation);
        var what = prefix.Length == 0 ? $"keyspace {name}" : $"that prefix of keyspace {name}";
        var others = prefix.Length == 0 ? "; for the load of a prefix, add --prefix" : "";
        return run.Report(result, $"accepted the load of {what}", $"{what} has no unfinished load{others}");
    }

    /// <summary>A line for each 100,000 keys.</summary>
    private sealed class KeyProgress(Streams.ErrorOutput errors) : IProgress<long>
    {
        private const int Step = 100_000;

        private long _reported;

        public void Report(long value)
        {
            if (value - _reported >= Step)
            {
                _reported = value;
                errors.WriteLine($"qs: {value} keys so far");
            }
        }
    }

    private static async Task<KeyspaceSettings> ChangedAsync(ParseResult parsed, Invocation run, string name, Option<int?> shards, Option<bool> skip)
    {
        // One that does not exist is for the hub to say.
        var settings = (await run.Client.Catalog.FindAsync(name, ReadOptions.Linearizable, run.Cancellation))?.Settings ?? KeyspaceSettings.Default;
        return settings with
        {
            ShardCount = parsed.GetValue(shards) ?? settings.ShardCount,
            SkipUnchanged = parsed.GetResult(skip) is { Implicit: false } ? parsed.GetValue(skip) : settings.SkipUnchanged,
        };
    }

    private static async Task<int> ListAsync(Invocation run)
    {
        run.EndWithReader();
        await foreach (var keyspace in run.Client.Catalog.ListAsync(cancellation: run.Cancellation))
        {
            if (run.Json)
            {
                run.WriteJson(json =>
                {
                    json.WriteString("name", keyspace.Name.Value);
                    json.WriteNumber("id", keyspace.Id.Value);
                    json.WriteNumber("shards", keyspace.Settings.ShardCount);
                    json.WriteBoolean("skipUnchanged", keyspace.Settings.SkipUnchanged);
                    json.WriteNumber("createdAt", keyspace.CreatedAt.Value);
                });
            }
            else
            {
                run.WriteLine(keyspace.Name.Value);
            }
        }

        return ExitCodes.Ok;
    }
}
