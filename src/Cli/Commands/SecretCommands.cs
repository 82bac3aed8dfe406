using System.CommandLine;
using System.Text;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Client;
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
        return add(
            new Verb("add", "Gives an application another secret for the header 'Authorization: Bearer', and prints it", "qs access secret add prometheus > prometheus.secret") { principal },
            async (parsed, run) =>
            {
                var secret = StaticSecret.Create();
                var key = StaticSecret.KeyOf(secret)!;
                CommitResult? result = null;
                while (result is not { Status: not CommitStatus.ConditionFailed })
                {
                    var (row, rule, revision) = await ReadAsync(run, parsed.GetRequiredValue(principal));
                    result = await WriteAsync(run, row, rule with { Keys = [.. rule.Keys, key] }, revision);
                }

                run.WriteLine(secret);
                await run.Errors.WriteLineAsync($"qs: added secret {StaticSecret.IdOf(key)}. The cluster keeps only its hash.");
                return ExitCodes.Ok;
            });
    }

    private static Command List(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var principal = PrincipalArgument();
        return add(
            new Verb("list", "Prints the ids of the secrets of an application, the oldest first", "qs access secret list prometheus") { principal },
            async (parsed, run) =>
            {
                run.EndWithReader();
                var (_, rule, _) = await ReadAsync(run, parsed.GetRequiredValue(principal));
                foreach (var id in rule.Keys.Select(StaticSecret.IdOf).OfType<string>())
                {
                    if (run.Json)
                    {
                        run.WriteJson(json => json.WriteString("id", id));
                    }
                    else
                    {
                        run.WriteLine(id);
                    }
                }

                return ExitCodes.Ok;
            });
    }

    private static Command Remove(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var principal = PrincipalArgument();
        var id = new Argument<string>("id") { Description = "The 8 characters after qss_ in the secret" };
        return add(
            new Verb("remove", "Revokes one secret", "qs access secret remove prometheus 3f9a1c07") { principal, id },
            async (parsed, run) =>
            {
                var (name, wanted) = (parsed.GetRequiredValue(principal), parsed.GetRequiredValue(id));
                while (true)
                {
                    var (row, rule, revision) = await ReadAsync(run, name);
                    string[] others = [.. rule.Keys.Where(key => StaticSecret.IdOf(key) != wanted)];
                    if (others.Length == rule.Keys.Count)
                    {
                        // Without what was given: it may be the whole secret.
                        await run.Errors.WriteLineAsync($"qs: '{name}' has no secret with this id. Nothing was revoked: see qs access secret list {name}.");
                        return ExitCodes.NotFound;
                    }

                    if (await WriteAsync(run, row, rule with { Keys = others }, revision) is { Status: not CommitStatus.ConditionFailed } result)
                    {
                        return run.Report(result, $"removed secret {wanted} of {name}");
                    }
                }
            });
    }

    private static async Task<(string Row, AccessRule Rule, Revision Revision)> ReadAsync(Invocation run, string name)
    {
        var row = AccessPolicy.PrincipalPrefix + name;
        return await run.Client.Keyspace(AccessPolicy.Keyspace.Value).GetAsync(row, ReadOptions.Linearizable, run.Cancellation) is { } entry
            && AccessRule.TryParse(entry.Value.Span, out var rule, out _)
                ? (row, rule, entry.Revision)
                : throw new InvalidDataException($"'{name}' does not exist. Add it with qs access add.");
    }

    private static ValueTask<CommitResult> WriteAsync(Invocation run, string row, AccessRule rule, Revision read) =>
        run.Client.Keyspace(AccessPolicy.Keyspace.Value).PutAsync(row, Encoding.ASCII.GetBytes(rule.ToString()), new() { IfRevision = read }, run.Cancellation);
}
