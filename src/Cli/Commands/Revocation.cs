using Quicksilver.Api;
using Quicksilver.Cli.Trust;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs access revoke</c></summary>
internal static class Revocation
{
    public static async Task<int> RunAsync(Invocation run, string name, AccessRule taken)
    {
        if (taken is { Grants.Count: 0, Roles.Count: 0 })
        {
            throw new ArgumentException("Name the rights to take away. To remove the principal, use qs access remove.");
        }

        string? problem = null;
        var result = await TrustRows.ChangeAsync(run, policy =>
        {
            (var left, problem, var isKept) = RightsChange.Revoke(policy, name, taken);
            return isKept ? throw new InvalidDataException(problem)
                : left is null ? []
                : [new(AccessRows.PrincipalPrefix + name, left.ToString())];
        });
        if (result is not { } done)
        {
            return Removal.NotFound(run, problem!);
        }

        return await Removal.ReportAccessAsync(run, done, $"changed {name}");
    }
}
