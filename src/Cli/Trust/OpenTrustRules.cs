using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Trust;

/// <summary>Finds the stored trust rules that admit every customer of a <see cref="SharedIssuer"/>.</summary>
internal static class OpenTrustRules
{
    /// <summary>
    /// One message for each rule, which ends with the commands that replace it. Empty if the caller may not read the rules. It reads the
    /// node's own data, so it needs no hub. Throws <see cref="QuicksilverException"/> if the node cannot answer.
    /// </summary>
    public static async Task<IReadOnlyList<string>> FindAsync(Invocation run)
    {
        try
        {
            var rows = await AccessRowsReader.ReadAsync(run.Client, ReadOptions.Session, run.Cancellation);
            return [.. SharedIssuer.OpenRulesOf(new TrustRows(run, rows).Policy.Trust).Select(Describe)];
        }
        catch (QuicksilverException e) when (e.Code is QuicksilverErrorCode.AccessDenied or QuicksilverErrorCode.KeyspaceNotFound)
        {
            return [];
        }
    }

    /// <summary>The narrow rule is added first, so that the intended callers never lose their access.</summary>
    private static string Describe(OpenRule open)
    {
        var claims = open.Rule.Claims.Select(claim => $" --claim {Shell.Word(RowWords.Escape($"{claim.Name}={claim.Value}"))}");
        var rule = $"{open.Principal} --issuer {open.Rule.Issuer}{string.Concat(claims)}";
        var confirmation = TrustCommands.FindChangeable(open.Rule) is null ? "" : " --allow-changeable";
        return $"A rule of '{open.Principal}' trusts {open.Issuer.Everybody}. To replace it, put your value into {open.Issuer.Example}, and run: "
            + $"qs access trust {rule} --claim {open.Issuer.Example}{confirmation} && qs access distrust {rule} --exact";
    }
}
