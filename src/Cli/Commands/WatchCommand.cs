using System.CommandLine;
using System.Text;
using System.Text.Json;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Client;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs watch</c></summary>
internal static class WatchCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = new Argument<string>("keyspace") { Description = "Name of the keyspace" };
        var prefix = new Option<string>("--prefix") { Description = "Only keys with this prefix", DefaultValueFactory = _ => "" };
        var from = new Option<string?>("--from") { Description = "Resume after this cursor, from a line of an earlier watch --json" };
        var limit = new Option<long?>("--limit") { Description = "End after this many changes, with the transaction they are in", Validators = { Checks.AtLeast(1) } };
        var progress = new Option<bool>("--progress") { Description = "Also print progress events" };
        return add(
            new Verb(
                "watch", Needs.Read, "Prints every change as it happens, until interrupted", "qs watch flags --prefix shop/",
                "qs watch flags --json") { keyspace, prefix, from, limit, progress },
            async (parsed, run) =>
            {
                run.EndWithReader();
                WatchCursor? cursor = null;
                if (parsed.GetValue(from) is { } text)
                {
                    cursor = WatchCursor.TryParse(text, out var read)
                        ? read
                        : throw new ArgumentException($"--from is '{text}': it is not a cursor of a watch, or was changed.");
                }

                var options = new WatchOptions
                {
                    Prefix = Encoding.UTF8.GetBytes(parsed.GetRequiredValue(prefix)),
                    From = cursor,
                    WithLargeValues = run.Json,
                    Trouble = e => run.Errors.WriteLine($"qs: {e.Message} Retrying."),
                    Stale = why => run.Errors.WriteLine(why is null ? "qs: The watch is current again." : $"qs: The watch may lack changes: {why}."),
                };
                try
                {
                    return await WatchAsync(run, run.Client.Keyspace(parsed.GetRequiredValue(keyspace)), options, parsed.GetValue(progress), parsed.GetValue(limit) ?? long.MaxValue);
                }
                catch (OperationCanceledException) when (run.Around.Interrupted.IsCancellationRequested)
                {
                    // Interrupted, as was meant.
                    return ExitCodes.Ok;
                }
            });
    }

    private static async Task<int> WatchAsync(Invocation run, IKeyspace keyspace, WatchOptions options, bool progress, long left)
    {
        // A cursor stands between transactions. That of the last line says that all of its transaction was seen; who stops at a line before
        // gets the transaction again, whole, and loses nothing.
        var before = options.From;
        await foreach (var happened in keyspace.WatchAsync(options, run.Cancellation))
        {
            switch (happened)
            {
                case WatchEvent.Changed changed:
                    for (var i = 0; i < changed.Changes.Count; i++)
                    {
                        Write(run, changed, changed.Changes[i], i == changed.Changes.Count - 1 ? changed.Cursor : before ?? changed.Cursor);
                    }

                    left -= changed.Changes.Count;
                    if (left <= 0)
                    {
                        return ExitCodes.Ok;
                    }

                    break;
                case WatchEvent.Progress when progress:
                    if (run.Json)
                    {
                        run.WriteJson(json =>
                        {
                            json.WriteString("event", "progress");
                            json.WriteNumber("revision", happened.Cursor.Position.Revision.Value);
                            json.WriteString("cursor", happened.Cursor.ToString());
                        });
                    }
                    else
                    {
                        run.WriteRow($"{happened.Cursor.Position.Revision}", "progress", $"{happened.Cursor}");
                    }

                    break;
                case WatchEvent.TooOld tooOld:
                    throw new QuicksilverException(QuicksilverErrorCode.TooOld, $"The changes after revision {happened.Cursor.Position.Revision} are no longer retained; the oldest is {tooOld.Oldest}. Read the keyspace (qs scan) and start a new watch.");
                case WatchEvent.KeyspaceDeleted:
                    throw new QuicksilverException(QuicksilverErrorCode.KeyspaceNotFound, $"The keyspace '{keyspace.Name}' was deleted.");
            }

            before = happened.Cursor;
        }

        return ExitCodes.Ok;
    }

    private static void Write(Invocation run, WatchEvent.Changed changed, Change change, WatchCursor cursor)
    {
        if (run.Json)
        {
            run.WriteJson(json =>
            {
                WriteJson(json, changed, change);
                json.WriteString("cursor", cursor.ToString());
            });
            return;
        }

        string[] what = change switch
        {
            Change.Put put => ScanCommand.Text(put.Entry) is [_, ..] value ? ["put", $"{put.Key}", value] : ["put", $"{put.Key}"],
            Change.Deleted deleted => ["deleted", $"{deleted.Key}"],
            Change.PrefixDeleted deleted => ["prefixDeleted", $"{deleted.Prefix}"],
            _ => throw new InvalidOperationException($"A change of type {change.GetType()} is unknown."),
        };
        run.WriteRow([$"{changed.Revision}", .. what]);
    }

    private static void WriteJson(Utf8JsonWriter json, WatchEvent.Changed changed, Change change)
    {
        switch (change)
        {
            case Change.Put put:
                json.WriteString("event", "put");
                RowJson.Write(json, put.Key.Span, put.Entry, withRevision: true);
                break;
            case Change.Deleted deleted:
                json.WriteString("event", "deleted");
                RowJson.WriteBytes(json, "key", deleted.Key.Span);
                json.WriteNumber("revision", changed.Revision.Value);
                break;
            case Change.PrefixDeleted deleted:
                json.WriteString("event", "prefixDeleted");
                RowJson.WriteBytes(json, "prefix", deleted.Prefix.Span);
                json.WriteNumber("revision", changed.Revision.Value);
                break;
        }
    }
}
