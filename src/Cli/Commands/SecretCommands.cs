using System.CommandLine;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs access secret add|list|remove</c></summary>
internal static class SecretCommands
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var secret = new Command("secret", "Static secrets, for callers that can only send a fixed header");
        secret.Subcommands.Add(Add(add));
        secret.Subcommands.Add(List(add));
        secret.Subcommands.Add(Remove(add));
        return secret;
    }

    private static Argument<string> PrincipalArgument() => new("principal") { Description = "Name of the application" };

    private static Command Add(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var principal = PrincipalArgument();
        var output = SecretFile.Option("Writes the secret to this private file. Changes nothing if it has a secret of the application");
        return add(
            new Verb(
                "add", Needs.ChangeAccess, "Gives an application another secret for the header 'Authorization: Bearer', and prints it",
                "qs access secret add prometheus --output prometheus.secret") { principal, output },
            async (parsed, run) =>
            {
                var (name, secret) = (parsed.GetRequiredValue(principal), StaticSecret.Create());
                var key = StaticSecret.KeyOf(secret)!;
                var file = SecretFile.Open(run, parsed.GetValue(output));
                while (await PrincipalKeys.FindAsync(run, name) is { } found)
                {
                    if (file is { Text.Length: > 0 })
                    {
                        return StaticSecret.KeyOf(file.Text) is { } held && found.Rule.Keys.Contains(held)
                            ? file.Report(run, change: null)
                            : throw file.Lacks($"a valid secret of '{name}'");
                    }

                    file?.RequireWritable();
                    if (await found.TryReplaceAsync(run, [.. found.Rule.Keys, key]) is not null)
                    {
                        if (file is not null)
                        {
                            file.Write(secret + "\n");
                            return file.Report(run, $"added secret {StaticSecret.IdOf(key)} of {name}");
                        }

                        run.WriteLine(secret);
                        await run.Errors.WriteLineAsync($"qs: added secret {StaticSecret.IdOf(key)}. The cluster keeps only its hash.");
                        return ExitCodes.Ok;
                    }
                }

                return PrincipalKeys.NotFound(run, name);
            });
    }

    private static Command List(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var principal = PrincipalArgument();
        return add(
            new Verb(
                "list", Needs.ReadAccess, "Prints the ids of the secrets of an application, the oldest first",
                "qs access secret list prometheus") { principal },
            (parsed, run) => PrincipalKeys.ListAsync(run, parsed.GetRequiredValue(principal), PrincipalKeys.SecretIds, "id"));
    }

    private static Command Remove(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var principal = PrincipalArgument();
        var id = new Argument<string>("id") { Description = "The 8 characters after qss_ in the secret" };
        return add(
            new Verb("remove", Needs.ChangeAccess, "Revokes one secret", "qs access secret remove prometheus 3f9a1c07") { principal, id },
            async (parsed, run) =>
            {
                var (name, wanted) = (parsed.GetRequiredValue(principal), parsed.GetRequiredValue(id));
                while (await PrincipalKeys.FindAsync(run, name) is { } found)
                {
                    var others = found.Rule.Keys.Where(key => StaticSecret.IdOf(key) != wanted).ToList();
                    if (others.Count == found.Rule.Keys.Count)
                    {
                        // Without what was given: it may be the whole secret.
                        return Removal.NotFound(run, $"'{name}' has no secret with this id. Nothing was revoked. To list the IDs, run: qs access secret list {name}");
                    }

                    if (await found.TryReplaceAsync(run, others) is { } result)
                    {
                        return await Removal.ReportAccessAsync(run, result, $"removed secret {wanted} of {name}");
                    }
                }

                return PrincipalKeys.NotFound(run, name);
            });
    }
}
