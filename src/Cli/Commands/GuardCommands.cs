using System.CommandLine;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Cli.Wording;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs guard set|list|remove</c></summary>
internal static class GuardCommands
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var guard = new Command("guard", "Makes a keyspace refuse writes that are probably a mistake");
        guard.Subcommands.Add(Set(add));
        guard.Subcommands.Add(List(add));
        guard.Subcommands.Add(Remove(add));
        return guard;
    }

    private static Command Set(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = ValueCommands.KeyspaceArgument();
        var options = new GuardOptions();
        var yes = new Option<bool>("--yes") { Description = "Confirm; without it, the command only lists the keys that violate the guards" };
        var verb = new Verb(
            "set", Needs.Write, "Sets the given guards of a keyspace, and keeps the others", "qs guard set flags --not-empty --deletes 100 --yes",
            "qs guard set flags --schema flags.schema.json", "qs guard set flags --deletes none --yes") { keyspace };
        options.AddTo(verb);
        verb.Options.Add(yes);
        return add(verb, async (parsed, run) =>
        {
            var name = KeyspaceName.Parse(parsed.GetRequiredValue(keyspace));
            var change = await options.ReadAsync(parsed, run);
            return parsed.GetValue(yes)
                ? await WriteAsync(run, name, change)
                : await PreviewAsync(run, name, change((await ReadAsync(run, name)).Rule ?? new()));
        });
    }

    /// <summary>Starts again if another writer has changed the guards meanwhile.</summary>
    private static async Task<int> WriteAsync(Invocation run, KeyspaceName name, Func<GuardRule, GuardRule> change)
    {
        var guards = await run.Client.EnsureKeyspaceAsync(GuardPolicy.Keyspace.Value, run.Cancellation);
        while (true)
        {
            // A caller that may not read guards can still set the first ones, unless these would hide those of a staged keyspace.
            var (stored, revision) = await ReadAsync(run, name);
            if (stored is not null || RolloutNames.AsNext(name.Value) is null)
            {
                var unchanged = new WriteOptions { IfAbsent = revision is null, IfRevision = revision };
                var result = await guards.PutAsync(name.Value, change(stored ?? new()).ToString(), unchanged, run.Cancellation);
                if (result.Status != CommitStatus.ConditionFailed)
                {
                    return run.Report(result, $"set the guards of {name}");
                }
            }

            if (stored is null)
            {
                throw new QuicksilverException(
                    QuicksilverErrorCode.AccessDenied,
                    $"To keep the other guards of {name}, this command needs the right --read {GuardPolicy.Keyspace}. Nothing was changed.");
            }
        }
    }

    /// <summary>The guards that apply, or null if the caller sees none. The revision is null unless the keyspace has a row of its own.</summary>
    private static async Task<(GuardRule? Rule, Revision? Revision)> ReadAsync(Invocation run, KeyspaceName name)
    {
        try
        {
            var own = await run.Client.Keyspace(GuardPolicy.Keyspace.Value).GetAsync(name.Value, ReadOptions.Linearizable, run.Cancellation);
            var row = own is null ? await GuardReads.ReadRowAsync(run.Client, name, run.IsOfPrincipal, run.Cancellation) : own.Value;
            return (row is { } found ? GuardRule.OfStored(found.Span) ?? new() : null, own?.Revision);
        }
        catch (QuicksilverException e) when (e.Code is QuicksilverErrorCode.AccessDenied or QuicksilverErrorCode.KeyspaceNotFound)
        {
            return (null, null);
        }
    }

    /// <summary>Names the keys whose value of today could not be written again.</summary>
    private static async Task<int> PreviewAsync(Invocation run, KeyspaceName name, GuardRule rule)
    {
        var (all, broken) = (0, 0);
        var scan = new ScanOptions { Read = ReadOptions.Session with { WithLargeValues = false } };

        // Guards can be there before their keyspace. A region may not have heard of it yet.
        var isThere = await run.Client.Catalog.FindAsync(name.Value, ReadOptions.Linearizable, run.Cancellation) is not null;
        await foreach (var row in isThere ? run.Client.Keyspace(name.Value).ScanAsync(scan, run.Cancellation) : AsyncEnumerable.Empty<Row>())
        {
            all++;
            var work = Limits.MaxGuardWork;
            var found = row.Entry.IsLeftOut ? rule.JudgeLarge() : rule.Judge(row.Entry.Value.Span, ref work);
            if ((work < 0 ? new(GuardKind.Schema, "takes too much work to check") : found) is not { } breach)
            {
                continue;
            }

            broken++;
            if (run.Json)
            {
                run.WriteJson(json =>
                {
                    RowJson.WriteBytes(json, "key", row.Key.Span);
                    json.WriteString("guard", GuardRule.WordOf(breach.Kind));
                    json.WriteString("problem", breach.Text);
                });
            }
            else
            {
                run.WriteRow($"{row.Key}", breach.Text);
            }
        }

        var finding = (isThere, broken) switch
        {
            (false, _) => $"Keyspace '{name}' does not exist yet.",
            (_, 0) => $"Checked {English.Count(all, "stored value")}, and found no violation of these guards.",
            _ => $"Checked {English.Count(all, "stored value")}: {English.Count(broken, "violates", "violate")} these guards. "
                + "Guards apply only to new writes.",
        };
        await run.Errors.WriteLinesAsync($"qs: {finding}{Environment.NewLine}qs: Nothing was changed. To set the guards, add --yes.");
        return ExitCodes.Usage;
    }

    private static Command List(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add) => add(
        new Verb("list", Needs.Read, "Lists the guards of all keyspaces", "qs guard list"),
        async (_, run) =>
        {
            run.EndWithReader();
            if (await run.Client.Catalog.FindAsync(GuardPolicy.Keyspace.Value, cancellation: run.Cancellation) is null)
            {
                if (run.IsOfPrincipal)
                {
                    await run.Errors.WriteLineAsync($"qs: There are no guards, or these credentials lack --read {GuardPolicy.Keyspace}.");
                }

                return ExitCodes.Ok;
            }

            await foreach (var row in run.Client.Keyspace(GuardPolicy.Keyspace.Value).ScanAsync(cancellation: run.Cancellation))
            {
                var lines = row.Entry.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries);
                if (run.Json)
                {
                    run.WriteJson(json =>
                    {
                        json.WriteString("keyspace", row.Key.ToString());
                        json.WriteStartArray("guards");
                        foreach (var line in lines)
                        {
                            json.WriteStringValue(line);
                        }

                        json.WriteEndArray();
                    });
                    continue;
                }

                run.WriteLine(row.Key.ToString());
                foreach (var line in lines)
                {
                    run.WriteLine($"  {line}");
                }
            }

            return ExitCodes.Ok;
        });

    private static Command Remove(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = ValueCommands.KeyspaceArgument();
        return add(
            new Verb("remove", Needs.Write, "Removes all guards of a keyspace", "qs guard remove flags") { keyspace },
            async (parsed, run) =>
            {
                var name = parsed.GetRequiredValue(keyspace);
                return await Removal.RunAsync(run, GuardPolicy.Keyspace, name, $"removed the guards of {name}", $"{name} has no guards, so nothing was removed. See qs guard list.");
            });
    }
}
