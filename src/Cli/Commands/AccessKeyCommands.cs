using System.CommandLine;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Core;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs access keys|remove-key</c></summary>
internal static class AccessKeyCommands
{
    private static Argument<string> PrincipalArgument() => new("principal") { Description = "Name of the application or person" };

    public static Command List(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var principal = PrincipalArgument();
        return add(
            new Verb(
                "keys", Needs.ReadAccess, "Lists the IDs of the keys of an application or person, oldest first",
                "qs access keys checkout") { principal },
            (parsed, run) => PrincipalKeys.ListAsync(run, parsed.GetRequiredValue(principal), PrincipalKeys.KeyIds, "key"));
    }

    public static Command Remove(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var principal = PrincipalArgument();
        var key = new Argument<string>("key") { Description = "ID of the key, as qs access keys lists it, or the file with its credentials" };
        return add(
            new Verb(
                "remove-key", Needs.ChangeAccess, "Removes one key of an application or person. Its other keys stay valid",
                "qs access remove-key checkout checkout.key") { principal, key },
            async (parsed, run) =>
            {
                var (name, id) = (parsed.GetRequiredValue(principal), IdOf(parsed.GetRequiredValue(key)));
                while (await PrincipalKeys.FindAsync(run, name) is { } found)
                {
                    var others = found.Rule.Keys.Where(other => KeyId.Of(other) != id).ToList();
                    if (others.Count == found.Rule.Keys.Count)
                    {
                        return Removal.NotFound(run, $"'{name}' has no key {id}, so nothing was removed. See qs access keys {name}.");
                    }

                    if (await found.TryReplaceAsync(run, others) is { } result)
                    {
                        return await Removal.ReportAccessAsync(
                            run, result, $"removed key {id} of {name} ({PrincipalKeys.KeyIds(others).Count} left)");
                    }
                }

                return PrincipalKeys.NotFound(run, name);
            });
    }

    private static string IdOf(string key)
    {
        if (KeyId.IsValid(key))
        {
            return key;
        }

        using var credentials = Credentials.Read(
            File.Exists(key) ? key : throw new FormatException($"'{key}' is neither the ID of a key (16 hex digits) nor a file. See qs access keys."));
        return KeyId.Of(credentials.PublicKey);
    }
}
