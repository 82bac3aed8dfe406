using System.CommandLine;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs keyspace size</c></summary>
internal static class SizeCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var name = new Argument<string?>("name") { Description = "The keyspace; without it, all of them", Arity = ArgumentArity.ZeroOrOne };
        var prefix = new Option<string>("--prefix") { Description = "Only keys with this prefix", DefaultValueFactory = _ => "" };
        return add(
            new Verb(
                "size", Needs.Read, "Shows the number and the bytes of the keys that you may read",
                "qs keyspace size", "qs keyspace size redirects --prefix /shop/") { name, prefix },
            (parsed, run) => RunAsync(run, parsed.GetValue(name), parsed.GetRequiredValue(prefix)));
    }

    private static async Task<int> RunAsync(Invocation run, string? name, string prefix)
    {
        run.EndWithReader();
        if (name is not null)
        {
            await PrintAsync(run, name, prefix);
            return ExitCodes.Ok;
        }

        await foreach (var keyspace in run.Client.Catalog.ListAsync(cancellation: run.Cancellation))
        {
            try
            {
                await PrintAsync(run, keyspace.Name.Value, prefix);
            }
            catch (QuicksilverException e) when (
                e.Code is QuicksilverErrorCode.AccessDenied or QuicksilverErrorCode.KeyspaceNotFound or QuicksilverErrorCode.KeyspaceNotHeld)
            {
                run.Warn($"keyspace {keyspace.Name} is not counted: {e.Message}");
            }
        }

        return ExitCodes.Ok;
    }

    private static async Task PrintAsync(Invocation run, string name, string prefix)
    {
        var size = await run.Client.Keyspace(name).GetSizeAsync(prefix, cancellation: run.Cancellation);
        if (!run.Json)
        {
            // The row is data: scripts calculate with its numbers, so they have no separators.
            string Cell(long count, string unit) => $"{(size.IsExact ? "" : "about ")}{count} {unit}{(count == 1 ? "" : "s")}";
            run.WriteLines($"{name}\t{Cell(size.Keys, "key")}\t{Cell(size.Bytes, "byte")}");
            return;
        }

        run.WriteJson(json =>
        {
            json.WriteString("name", name);
            json.WriteNumber("keys", size.Keys);
            json.WriteNumber("bytes", size.Bytes);
            json.WriteBoolean("exact", size.IsExact);
        });
    }
}
