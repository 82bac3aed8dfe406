using System.CommandLine;
using System.Text;
using System.Text.Json;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Cli.Wording;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Policies;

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
        var notEmpty = new Option<bool>("--not-empty") { Description = "Refuse empty values" };
        var sizeChange = new Option<int?>("--size-change") { Description = "Refuse a value that is more than N times larger or smaller than before", HelpName = "N", Validators = { Checks.Between(2, 1_000_000) } };
        var deletes = new Option<string[]>("--deletes") { Description = "Refuse to delete more keys at once: a number, or a share such as 5%; repeat it for both", HelpName = "N|N%" };
        var isJson = new Option<bool>("--valid-json") { Description = "Refuse values that are not JSON" };
        var schema = new Option<string?>("--schema") { Description = "Refuse values that do not match this JSON schema", HelpName = "FILE" };
        var yes = new Option<bool>("--yes") { Description = "Confirm; without it, the command only lists the keys that violate the guards" };
        return add(
            new Verb(
                "set", Needs.Write, "Replaces the guards of a keyspace", "qs guard set flags --not-empty --deletes 100 --yes",
                "qs guard set flags --schema flags.schema.json") { keyspace, notEmpty, sizeChange, deletes, isJson, schema, yes },
            async (parsed, run) =>
            {
                var name = KeyspaceName.Parse(parsed.GetRequiredValue(keyspace));
                var text = new StringBuilder();
                text.Append(parsed.GetValue(notEmpty) ? "not-empty\n" : "").Append(parsed.GetValue(sizeChange) is { } times ? $"size-change {times}\n" : "");
                text.Append(string.Concat((parsed.GetValue(deletes) ?? []).Select(most => $"deletes {most}\n"))).Append(parsed.GetValue(isJson) ? "json\n" : "");
                text.Append(parsed.GetValue(schema) is { } file ? $"schema {await Task.Run(() => ReadSchema(file)).WaitAsync(run.Cancellation)}\n" : "");
                if (!GuardRule.TryParse(Encoding.UTF8.GetBytes(text.ToString()), out var rule, out var problem))
                {
                    throw new FormatException($"The guards are invalid: {problem}.");
                }

                if (rule.IsEmpty)
                {
                    throw new ArgumentException("Name at least one guard. To remove all, use qs guard remove.");
                }

                if (rule.Schema is FullSchema { Ignored: { } ignored })
                {
                    await run.Errors.WriteLineAsync($"qs: warning: {ignored}.");
                }

                await GuardNotices.WarnOfDroppedAsync(run, name, rule);
                if (!parsed.GetValue(yes))
                {
                    return await PreviewAsync(run, name, rule);
                }

                var guards = await run.Client.EnsureKeyspaceAsync(GuardPolicy.Keyspace.Value, run.Cancellation);
                return run.Report(await guards.PutAsync(name.Value, rule.ToString(), null, run.Cancellation), $"set the guards of {name}");
            });
    }

    /// <summary>The schema in one line, as a row has it.</summary>
    private static string ReadSchema(string file) => TextFile.Parse(file, isStrict: true, text =>
    {
        using var json = JsonDocument.Parse(text, TextFile.JsonOptions);
        return JsonSerializer.Serialize(json.RootElement);
    });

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
                run.WriteLine($"{row.Key}\t{breach.Text}");
            }
        }

        var finding = (isThere, broken) switch
        {
            (false, _) => $"Keyspace '{name}' does not exist yet.",
            (_, 0) => $"Checked {English.Count(all, "stored value")}, and found no violation of these guards.",
            _ => $"Checked {English.Count(all, "stored value")}: {English.Count(broken, "violates", "violate")} these guards. "
                + "Guards apply only to new writes.",
        };
        await run.Errors.WriteLineAsync(run.ForErrors(
            plain: $"qs: {finding}{Environment.NewLine}qs: Nothing was changed. To set the guards, add --yes.",
            released: $"qs: {(isThere ? "" : $"keyspace '{name}' does not exist yet. ")}{broken} of {all} values break these guards. Nothing was changed: say --yes to set them. Values that are there stay."));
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
