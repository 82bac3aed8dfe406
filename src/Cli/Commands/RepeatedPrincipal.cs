using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>Answers <c>qs access add</c> for a principal that exists.</summary>
internal static class RepeatedPrincipal
{
    public static string Refusal(string name, SecretFile? file) => file is null
        ? $"'{name}' exists already. Add rights with qs access grant, or give it another key with 'qs access key {name}'. "
            + "If you have redirected the output to its file of credentials, the shell has emptied that file: make new ones with "
            + $"'qs access key {name} --output {name}.key'. With --output, qs access add is safe to repeat."
        : $"'{name}' exists already, and '{file.Name}' has none of its keys. "
            + $"Make new credentials with 'qs access key {name} --output {file.Name}'.";

    /// <summary>Null if the command has nothing to do.</summary>
    /// <param name="key">The public key in the file.</param>
    public static string? ProblemOf(Invocation run, PrincipalKeys found, AccessRule wanted, SecretFile file, string? key)
    {
        if (key is null || !found.Rule.Keys.Contains(key))
        {
            return Refusal(found.Name, file);
        }

        var fix = $"To change that, run qs access set {found.Name} with the options of this command, but without --output.";
        if (!LinesOf(found.Rule).ToHashSet().SetEquals(LinesOf(wanted)))
        {
            return $"'{found.Name}' exists already, with other rights: "
                + $"{string.Join(", ", LinesOf(found.Rule).DefaultIfEmpty("none"))}. {fix}";
        }

        return found.Rule.Expires != LogTime.None && run.Corrections.ToDate(found.Rule.Expires) <= TimeProvider.System.GetUtcNow()
            ? $"'{found.Name}' exists already, and has expired. {fix}"
            : null;
    }

    /// <summary>An expiry counts from the first run, so only its presence is compared.</summary>
    private static IEnumerable<string> LinesOf(AccessRule rule) =>
        (rule with { Keys = [], Expires = default }).Describe().Concat(rule.Expires == LogTime.None ? [] : ["an expiry"]);
}
