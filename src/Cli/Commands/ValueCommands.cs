using System.CommandLine;
using System.Text;
using Quicksilver.Api;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Cli.Rollouts;
using Quicksilver.Cli.Streams;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs put|get</c>, and what they share with <see cref="DeleteCommand"/>.</summary>
internal static class ValueCommands
{
    internal static Argument<string> KeyspaceArgument() => new("keyspace") { Description = "Name of the keyspace" };

    internal static AnyText KeyArgument() => new("key") { Description = "The key: text, or base64 with --key-base64" };

    internal static Option<bool> KeyIsBase64() => new("--key-base64") { Description = "The key is given as base64" };

    internal static Option<long?> IfRevision() => new("--if-revision")
    {
        Description = "Only if the key's last revision is this one; 0 if it must not exist",
        Validators = { Checks.AtLeast(0) },
    };

    internal const string OperationIdName = "--operation-id";

    internal static Option<string?> OperationIdOption() => new(OperationIdName)
    {
        Description = "Operation id, to retry an earlier write safely",
    };

    internal static Option<bool> OverrideGuard() => new("--override-guard") { Description = "Write even if a guard of the keyspace rejects the change" };

    public static Command Put(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = KeyspaceArgument();
        var key = KeyArgument();
        var value = new AnyText("value") { Description = "The value: text, or base64 with --value-base64; '-' reads it from standard input", Arity = ArgumentArity.ZeroOrOne };
        var file = new Option<string?>("--file") { Description = "Read the value from this file instead" };
        var keyBase64 = KeyIsBase64();
        var valueBase64 = new Option<bool>("--value-base64") { Description = "The value is given as base64, also on standard input" };
        var metadata = new Option<string?>("--metadata") { Description = "Text kept beside the value, at most 1 KiB" };
        var timeToLive = new Option<string?>("--ttl") { Description = "Time to live, after which the key is deleted: 500ms, 90s, 15m, 12h or 30d", Validators = { TimeOptions.CheckDuration } };
        var ifRevision = IfRevision();
        var ifAbsent = new Option<bool>("--if-absent") { Description = "Only if the key does not exist" };
        var skipUnchanged = new Option<bool>("--skip-unchanged") { Description = "Do not create a revision if the key already has this value" };
        var overrideGuard = OverrideGuard();
        var operationId = OperationIdOption();
        var now = WriteTarget.NowOption();
        var put = new Verb("put", Needs.Write, "Sets a key", "qs put flags checkout on", "qs put certs shop.p12 --file shop.p12")
        {
            keyspace, key, value, file, keyBase64, valueBase64, metadata, timeToLive, ifRevision, ifAbsent, skipUnchanged, overrideGuard, operationId,
            now,
        };
        put.Validators.Add(result =>
        {
            if (result.GetResult(value) is { Tokens.Count: > 0 } == result.GetResult(file) is { Tokens.Count: > 0 })
            {
                result.AddError("Write a value behind the key, or --file FILE.");
            }
        });
        return add(
            put,
            async (parsed, run) =>
            {
                if (parsed.GetValue(ifAbsent) && parsed.GetValue(ifRevision) is not null)
                {
                    throw new ArgumentException("--if-absent and --if-revision exclude each other.");
                }

                var options = new WriteOptions
                {
                    IfRevision = parsed.GetValue(ifRevision) is { } revision ? new Revision(revision) : null,
                    IfAbsent = parsed.GetValue(ifAbsent),
                    SkipUnchanged = parsed.GetValue(skipUnchanged),
                    OverrideGuard = parsed.GetValue(overrideGuard),
                    Metadata = Encoding.UTF8.GetBytes(parsed.GetValue(metadata) ?? ""),
                    TimeToLive = parsed.GetValue(timeToLive) is { } duration ? Durations.Parse(duration) : null,
                    OperationId = ParseOperationId(parsed.GetValue(operationId)),
                };
                var target = await WriteTarget.OpenAsync(run, parsed.GetRequiredValue(keyspace), parsed.GetValue(now));
                var id = Key.From(Decode(parsed.GetRequiredValue(key), parsed.GetValue(keyBase64), "the key"));
                var isBase64 = parsed.GetValue(valueBase64);
                Task<int> ReportAsync(CommitResult result) => target.ReportAsync(result, "committed", new WrittenKey(id, Exists: true));

                async Task<int> PutBytesAsync(ReadOnlyMemory<byte> bytes)
                {
                    await new SegmentCheck().Put(id, bytes.Span).ThrowIfPartingAsync(run, target);
                    return await ReportAsync(await target.Keyspace.PutAsync(id, bytes, options, run.Cancellation));
                }

                async Task<int> PutAsync(Stream input)
                {
                    var head = new byte[Limits.MaxValueBytes + 1];
                    var length = await input.ReadAtLeastAsync(head, head.Length, throwOnEndOfStream: false, run.Cancellation);
                    return length < head.Length
                        ? await PutBytesAsync(head.AsMemory(0, length))
                        : await ReportAsync(await target.Keyspace.PutAsync(id, RewoundStream.Of(input, head), options, run.Cancellation));
                }

                switch (parsed.GetValue(value), parsed.GetValue(file))
                {
                    case (null, { } path) when !isBase64:
                        await using (var input = await InputStream.OpenAsync(path, run.Cancellation))
                        {
                            return await PutAsync(input);
                        }

                    case ("-", null) when !isBase64:
                        await using (var input = await OpenStandardInputAsync(run))
                        {
                            return await PutAsync(input);
                        }

                    case ({ } text, null):
                        var bytes = text == "-" ? await ReadBase64Async(run) : Decode(text, isBase64, "the value");
                        return await PutBytesAsync(bytes);
                    default:
                        throw new ArgumentException("--file and --value-base64 exclude each other.");
                }
            });
    }

    public static Command Get(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = KeyspaceArgument();
        var key = KeyArgument();
        var keyBase64 = KeyIsBase64();
        var raw = new Option<bool>("--raw") { Description = "Print the bytes of the value and nothing else, also on a terminal" };
        var range = new Option<string?>("--range") { Description = "Print only these bytes of the value, from 0 on: 0-99, 100- for all that follow, or -100 for the last ones", HelpName = "A-B" };
        var consistency = ConsistencyOption();
        var atLeast = new Option<long?>("--at-least") { Description = "Not older than this revision; waits for it up to 2 s", Validators = { Checks.AtLeast(0) } };
        var at = Moment.Option("--at", "Read the key at an earlier time");
        return add(
            new Verb(
                "get", Needs.Read, "Reads a key", "qs get flags checkout", "qs get flags checkout --at 12h",
                "qs get certs shop.p12 --raw > shop.p12") { keyspace, key, keyBase64, raw, range, consistency, atLeast, at },
            async (parsed, run) =>
            {
                var bytes = Decode(parsed.GetRequiredValue(key), parsed.GetValue(keyBase64), "the key");
                var name = parsed.GetRequiredValue(keyspace);
                var part = parsed.GetValue(range) is { } text ? ValueRange.Parse(text) : null;
                if ((part is not null || parsed.GetValue(raw)) && run.Json)
                {
                    throw new ArgumentException($"--{(part is null ? "raw" : "range")} and --json exclude each other.");
                }

                Entry? entry;
                if (parsed.GetValue(at) is { } then)
                {
                    if (parsed.GetResult(consistency) is { Implicit: false } || parsed.GetValue(atLeast) is not null)
                    {
                        throw new ArgumentException("--at cannot be combined with --consistency and --at-least.");
                    }

                    var history = run.Client.Keyspace(name).History;
                    entry = await history.GetAsync(Key.From(bytes), await Moment.FindAsync(then, history, run.Cancellation), run.Json, run.Cancellation);
                }
                else
                {
                    var options = await ReadOptionsAsync(parsed.GetValue(consistency), parsed.GetValue(atLeast), name, run);
                    entry = await run.Client.Keyspace(name).GetAsync(Key.From(bytes), options with { WithLargeValues = run.Json }, run.Cancellation);
                }

                if (entry is null)
                {
                    await run.Errors.WriteLineAsync($"qs: keyspace '{name}' {(parsed.GetValue(at) is null ? "has" : "had")} no such key.");
                    return ExitCodes.NotFound;
                }

                if (part is not null || parsed.GetValue(raw))
                {
                    await WriteAsync(run, part?.Of(entry) ?? entry.OpenRead());
                }
                else if (run.Json)
                {
                    run.WriteJson(json => RowJson.Write(json, bytes, entry, withRevision: true));
                }
                else
                {
                    await ShowAsync(run, entry);
                }

                return ExitCodes.Ok;
            });
    }

    /// <summary>The bytes as they are; behind text that has no line end, one. Only a terminal, which bytes that are no text would confuse, gets base64.</summary>
    private static async Task ShowAsync(Invocation run, Entry entry)
    {
        if (entry.IsLeftOut)
        {
            await WriteAsync(run, run.Around.Width is null
                ? entry.OpenRead()
                : throw new ArgumentException($"The value has {entry.Length} bytes, too many for a terminal. Redirect the output, or use --range or --raw."));
            return;
        }

        var value = entry.Value;
        var isText = System.Text.Unicode.Utf8.IsValid(value.Span);
        if (!isText && run.Around.Width is not null)
        {
            run.WriteLine(Convert.ToBase64String(value.Span));
            await run.Errors.WriteLineAsync("qs: the value is not text and is shown as base64. Redirect the output to get its bytes.");
            return;
        }

        run.Write(isText && !value.Span.EndsWith("\n"u8) ? [.. value.Span, (byte)'\n'] : value.Span);
    }

    /// <summary>Writes the bytes of a value as they come.</summary>
    private static async Task WriteAsync(Invocation run, Stream value)
    {
        run.EndWithReader();
        await using (value)
        {
            var buffer = new byte[64 * 1024];
            for (int read; (read = await value.ReadAsync(buffer, run.Cancellation)) > 0;)
            {
                run.Write(buffer.AsSpan(0, read));
            }
        }
    }

    internal static Option<string> ConsistencyOption()
    {
        var option = new Option<string>("--consistency") { Description = "session, eventual or linearizable", DefaultValueFactory = _ => "session" };
        option.AcceptOnlyFromAmong("session", "eventual", "linearizable");
        return option;
    }

    internal static async Task<ReadOptions> ReadOptionsAsync(string? consistency, long? atLeast, string keyspace, Invocation run)
    {
        var options = new ReadOptions
        {
            Consistency = consistency switch
            {
                "eventual" => ReadConsistency.Eventual,
                "linearizable" => ReadConsistency.Linearizable,
                _ => ReadConsistency.Session,
            },
        };
        if (atLeast is not { } revision)
        {
            return options;
        }

        if (options.Consistency != ReadConsistency.Session)
        {
            throw new ArgumentException($"--at-least requires --consistency session, not {consistency}.");
        }

        // A bare revision is for people: it means the history that this cluster is in, which any answer tells.
        await run.Client.Catalog.FindAsync(keyspace, ReadOptions.Eventual, run.Cancellation);
        return run.Client.Session is { } session
            ? options with { Position = session.Position with { Revision = new(revision) } }
            : throw new QuicksilverException(QuicksilverErrorCode.NotYet, $"The node has no data yet, so it is not at revision {revision}.");
    }

    internal static byte[] Decode(string text, bool base64, string what)
    {
        if (!base64)
        {
            return Encoding.UTF8.GetBytes(text);
        }

        var bytes = new byte[text.Length];
        return Convert.TryFromBase64String(text, bytes, out var length)
            ? bytes[..length]
            : throw new FormatException($"{char.ToUpperInvariant(what[0])}{what[1..]} is not valid base64.");
    }

    internal static OperationId? ParseOperationId(string? text) => text is null
        ? null
        : OperationId.TryParse(text, out var id)
            ? id
            : throw new FormatException($"{OperationIdName} is '{text}': it must be the 48 hexadecimal digits that an earlier command printed.");

    private static async Task<Stream> OpenStandardInputAsync(Invocation run)
    {
        if (run.Around.InputIsTyped)
        {
            await run.Errors.WriteLineAsync($"qs: type the value, then press {StandardStreams.EndOfInput} on a new line.");
        }

        return InputStream.Wrap(run.Around.Input());
    }

    private static async Task<byte[]> ReadBase64Async(Invocation run)
    {
        await using var input = await OpenStandardInputAsync(run);
        using var text = new MemoryStream();
        var buffer = new byte[64 * 1024];
        for (int read; (read = await input.ReadAsync(buffer, run.Cancellation)) > 0;)
        {
            text.Write(buffer, 0, read);

            // It has four characters for three bytes, and line ends.
            if (text.Length > 2L * Limits.MaxLargeValueBytes)
            {
                throw new ArgumentException($"The value on standard input has more than {Limits.MaxLargeValueBytes} bytes (Limits.MaxLargeValueBytes).");
            }
        }

        return Decode(Encoding.UTF8.GetString(text.GetBuffer(), 0, (int)text.Length), base64: true, "the value on standard input");
    }
}
