using System.CommandLine;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Wording;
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
            var about = size.IsExact ? "" : "about ";
            run.WriteLines(run.ForOutput(
                plain: $"{name}\t{about}{English.Count(size.Keys, "key")}\t{about}{English.Count(size.Bytes, "byte")}",
                released: $"{name}\t{about}{size.Keys} keys\t{about}{size.Bytes} bytes"));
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
