using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>Answers <c>qs access add</c> for a principal that exists.</summary>
internal static class RepeatedPrincipal
{
    public static string Refusal(string name, SecretFile? file) => file is null
        ? $"'{name}' exists already. Add rights with qs access grant. With --output, qs access add is safe to repeat. "
            + "If you have redirected the output to its file of credentials, the shell has emptied that file. "
            + $"To make new credentials, run: qs access key {name} --output {name}.key"
        : $"'{name}' exists already, and '{file.Name}' has none of its keys. "
            + $"To make new credentials, run: qs access key {name} --output {Shell.Word(file.Name)}";

    public static bool HasExpired(Invocation run, AccessRule rule) =>
        rule.Expires != LogTime.None && run.Corrections.ToDate(rule.Expires) <= TimeProvider.System.GetUtcNow();

    /// <summary>Null if the command has nothing to do.</summary>
    /// <param name="key">The public key in the file.</param>
    public static string? ProblemOf(Invocation run, PrincipalKeys found, AccessRule wanted, SecretFile file, string? key)
    {
        if (key is null || !found.Rule.Keys.Contains(key))
        {
            return Refusal(found.Name, file);
        }

        var fix = $"To change that, run qs access set {found.Name} with the options of this command, but without --output. "
            + "Name each limit that is to be removed, as in --expires never.";
        if (!LinesOf(found.Rule).ToHashSet().SetEquals(LinesOf(wanted)))
        {
            return $"'{found.Name}' exists already, with other rights: "
                + $"{string.Join(", ", LinesOf(found.Rule).DefaultIfEmpty("none"))}. {fix}";
        }

        return HasExpired(run, found.Rule)
            ? $"'{found.Name}' exists already, and has expired. To renew it, run: qs access grant {found.Name} --expires 30d"
            : null;
    }

    /// <summary>An expiry counts from the first run, so only its presence is compared.</summary>
    private static IEnumerable<string> LinesOf(AccessRule rule) =>
        (rule with { Keys = [], Expires = default }).Describe().Concat(rule.Expires == LogTime.None ? [] : ["an expiry"]);
}
