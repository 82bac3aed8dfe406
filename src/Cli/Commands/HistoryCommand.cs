using System.CommandLine;
using System.Text.Json;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs history</c></summary>
internal static class HistoryCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = ValueCommands.KeyspaceArgument();
        var key = ValueCommands.KeyArgument();
        var keyBase64 = ValueCommands.KeyIsBase64();
        var limit = new Option<long?>("--limit") { Description = "Maximum number of versions", Validators = { Checks.AtLeast(1) } };
        return add(
            new Verb(
                "history", Needs.Read, "Prints the values that a key has had, the newest first",
                "qs history flags checkout --limit 5") { keyspace, key, keyBase64, limit },
            async (parsed, run) =>
            {
                run.EndWithReader();
                var asked = run.Client.Keyspace(parsed.GetRequiredValue(keyspace));
                var bytes = ValueCommands.Decode(parsed.GetRequiredValue(key), parsed.GetValue(keyBase64), "the key");
                return await WriteAsync(run, asked.History, Key.From(bytes), parsed.GetValue(limit) ?? long.MaxValue);
            });
    }

    private static async Task<int> WriteAsync(Invocation run, IKeyspaceHistory history, Key key, long left)
    {
        for (Revision? before = null; ;)
        {
            var page = await history.ReadPageAsync(key, before, (int)Math.Min(left, 1_000), run.Cancellation);
            foreach (var version in page.Versions)
            {
                Write(run, version);
            }

            left -= page.Versions.Count;
            before = page.Next;
            if (left == 0 || before is null)
            {
                if (page.RetainedFrom is { } oldest)
                {
                    await run.Errors.WriteLineAsync($"qs: changes before revision {oldest} are no longer retained.");
                }

                return ExitCodes.Ok;
            }
        }
    }

    private static void Write(Invocation run, KeyVersion version)
    {
        if (run.Json)
        {
            run.WriteJson(json => WriteJson(json, version));
            return;
        }

        string[] what = version switch
        {
            { Entry: { } entry } => ["put", ScanCommand.Text(entry)],
            { DeletedPrefix: { } prefix } => ["prefixDeleted", $"{prefix}"],
            _ => ["deleted"],
        };
        var by = Author.Shown(version.Principal ?? "-");
        run.WriteRow([version.CommittedAt is { } at ? $"{at:u}" : "-", $"{version.Revision}", by, .. what, .. MarkOf(version)]);
    }

    private static string[] MarkOf(KeyVersion version) => version.Rollout switch
    {
        VersionOutcome.Pending => ["(not served yet)"],
        VersionOutcome.TakenBack => ["(taken back)"],
        VersionOutcome.NeverServed => ["(never served)"],
        VersionOutcome.Unknown => ["(not known whether it was served)"],
        _ => [],
    };

    /// <summary>As an event of <c>qs watch</c>, without the key: these are no changes to repeat.</summary>
    private static void WriteJson(Utf8JsonWriter json, KeyVersion version)
    {
        if (version.CommittedAt is { } at)
        {
            json.WriteString("at", at);
        }

        json.WriteNumber("revision", version.Revision.Value);
        if (version.Principal is { } principal)
        {
            json.WriteString("principal", principal);
        }

        if (version.Rollout != VersionOutcome.Unspecified)
        {
            json.WriteString("rollout", JsonNamingPolicy.CamelCase.ConvertName(version.Rollout.ToString()));
        }

        json.WriteString("event", version.Entry is not null ? "put" : version.DeletedPrefix is not null ? "prefixDeleted" : "deleted");
        if (version.DeletedPrefix is { } prefix)
        {
            RowJson.WriteBytes(json, "prefix", prefix.Span);
        }

        if (version.Entry is { } entry)
        {
            RowJson.WriteContent(json, entry);
        }
    }
}
