using System.CommandLine;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Quicksilver.Api;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Cli.Streams;
using Quicksilver.Cli.Wording;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs export</c></summary>
internal static class ExportCommand
{
    private static readonly JsonWriterOptions Format = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = ValueCommands.KeyspaceArgument();
        var file = new Argument<string?>("file") { Description = "File, pipe or device to write; without one or with '-', standard output", Arity = ArgumentArity.ZeroOrOne };
        var prefix = new Option<string>("--prefix") { Description = "Only keys with this prefix", DefaultValueFactory = _ => "" };
        var consistency = ValueCommands.ConsistencyOption();
        return add(
            new Verb(
                "export", Needs.Read, "Writes all rows in key order, in the format that import reads", "qs export flags flags.ndjson",
                "qs export flags --prefix shop/ | gzip > shop.ndjson.gz")
            {
                keyspace, file, prefix, consistency,
            },
            async (parsed, run) =>
            {
                var path = parsed.GetValue(file) ?? "-";
                var name = parsed.GetRequiredValue(keyspace);
                var options = new Client.ScanOptions
                {
                    Prefix = Encoding.UTF8.GetBytes(parsed.GetRequiredValue(prefix)),
                    Read = await ValueCommands.ReadOptionsAsync(parsed.GetValue(consistency), null, name, run),
                };
                if (OutputFile.IsStandardOutput(path))
                {
                    run.EndWithReader();
                    await WriteAsync(run, name, options, run.Output);
                    return ExitCodes.Ok;
                }

                long count = 0;
                await OutputFile.WriteAsync(path, async stream => count = await WriteAsync(run, name, options, stream), run.Cancellation);
                if (run.Json)
                {
                    run.WriteJson(json => json.WriteNumber("exported", count));
                }
                else
                {
                    run.WriteLine($"Exported {English.Count(count, "key")} to {path}");
                }

                return ExitCodes.Ok;
            });
    }

    private static async Task<long> WriteAsync(Invocation run, string keyspace, Client.ScanOptions options, Stream stream)
    {
        long count = 0;
        var part = options.Prefix.IsEmpty ? null : new SegmentCheck();
        await using var buffered = new BufferedStream(stream, 256 * 1024);
        await using var json = new Utf8JsonWriter(buffered, Format);
        try
        {
            await foreach (var row in run.Client.Keyspace(keyspace).ScanAsync(options, run.Cancellation))
            {
                json.WriteStartObject();
                RowJson.WriteToStream(json, row.Key.Span, row.Entry);
                json.WriteEndObject();
                await json.FlushAsync();
                json.Reset();
                buffered.WriteByte((byte)'\n');
                count++;
                part?.Put(row.Key, row.Entry.Value.Span);
            }
        }
        catch (Exception e) when (count > 0 && e is not IOException)
        {
            // Who reads a pipe, or a file that a shell redirected, does not see how this process ended. No import takes this line for a record.
            buffered.Write("{\"error\":\"this export is not complete\"}\n"u8);
            throw;
        }

        await buffered.FlushAsync();
        foreach (var (flag, segment) in part?.FindUnaccompanied() ?? [])
        {
            run.Warn($"the export has the flag '{flag}' without its segment '{segment}'. To move both, use qs flag copy.");
        }

        return count;
    }
}
