using System.CommandLine;
using System.Text;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs access keys|remove-key</c></summary>
internal static class AccessKeyCommands
{
    private static Argument<string> PrincipalArgument() => new("principal") { Description = "Name of the application or person" };

    public static Command List(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var principal = PrincipalArgument();
        return add(
            new Verb("keys", "Lists the IDs of the keys of an application or person, oldest first", "qs access keys checkout") { principal },
            async (parsed, run) =>
            {
                var name = parsed.GetRequiredValue(principal);
                if (await FindAsync(run, name) is not { } found)
                {
                    return NoPrincipal(run, name);
                }

                foreach (var id in found.Rule.Keys.Where(key => StaticSecret.IdOf(key) is null).Select(KeyId.Of))
                {
                    if (run.Json)
                    {
                        run.WriteJson(json => json.WriteString("key", id));
                    }
                    else
                    {
                        run.WriteLine(id);
                    }
                }

                return ExitCodes.Ok;
            });
    }

    public static Command Remove(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var principal = PrincipalArgument();
        var key = new Argument<string>("key") { Description = "ID of the key, as qs access keys lists it, or the file with its credentials" };
        return add(
            new Verb("remove-key", "Removes one key of an application or person. Its other keys stay valid", "qs access remove-key checkout checkout.key") { principal, key },
            async (parsed, run) =>
            {
                var (name, id) = (parsed.GetRequiredValue(principal), IdOf(parsed.GetRequiredValue(key)));
                while (await FindAsync(run, name) is { } found)
                {
                    var others = found.Rule.Keys.Where(other => KeyId.Of(other) != id).ToList();
                    if (others.Count == found.Rule.Keys.Count)
                    {
                        return Removal.NotFound(run, $"'{name}' has no key {id}, so nothing was removed. See qs access keys {name}.");
                    }

                    var result = await run.Client.Keyspace(AccessPolicy.Keyspace.Value).PutAsync(
                        AccessPolicy.PrincipalPrefix + name, Encoding.ASCII.GetBytes((found.Rule with { Keys = others }).ToString()), new() { IfRevision = found.Revision }, run.Cancellation);
                    if (result.Status != CommitStatus.ConditionFailed)
                    {
                        return run.Report(result, $"removed key {id} of {name} ({others.Count} left)");
                    }
                }

                return NoPrincipal(run, name);
            });
    }

    private static string IdOf(string key)
    {
        if (KeyId.IsValid(key))
        {
            return key;
        }

        using var credentials = Credentials.Parse(
            File.Exists(key) ? File.ReadAllText(key) : throw new FormatException($"'{key}' is neither the ID of a key (16 hex digits) nor a file. See qs access keys."));
        return KeyId.Of(credentials.PublicKey);
    }

    private static async Task<(AccessRule Rule, Revision Revision)?> FindAsync(Invocation run, string name)
    {
        try
        {
            var entry = await run.Client.Keyspace(AccessPolicy.Keyspace.Value).GetAsync(AccessPolicy.PrincipalPrefix + name, ReadOptions.Linearizable, run.Cancellation);
            return entry is { } row && AccessRule.TryParse(row.Value.Span, out var rule, out _) ? (rule, row.Revision) : null;
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.KeyspaceNotFound)
        {
            return null;
        }
    }

    private static int NoPrincipal(Invocation run, string name) => Removal.NotFound(run, $"'{name}' does not exist. See qs access list.");
}
