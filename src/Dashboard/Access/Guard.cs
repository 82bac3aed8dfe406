using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>What is wrong with a request, whoever sent it: pages of others reach this address, too, and browsers send the cookie along.</summary>
internal static class Guard
{
    /// <summary>A form cannot send it, and a page of another origin only after it has asked.</summary>
    public const string Header = "X-Quicksilver-Dashboard";

    /// <summary>Only what is here is run, and nothing is loaded from elsewhere.</summary>
    private const string Policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; frame-ancestors 'none'; base-uri 'none'; form-action 'none'";

    public static void Secure(IHeaderDictionary headers)
    {
        headers.ContentSecurityPolicy = Policy;
        headers.XContentTypeOptions = "nosniff";
        headers["Referrer-Policy"] = "no-referrer";
        headers["Cross-Origin-Opener-Policy"] = "same-origin";
        headers["Cross-Origin-Resource-Policy"] = "same-origin";
    }

    /// <summary>Whether a request was sent to a name of this dashboard.</summary>
    /// <param name="hosts">As <see cref="DashboardOptions.Hosts"/>.</param>
    public static bool IsForUs(HttpRequest request, IEnumerable<string> hosts) =>
        request.Host.HasValue && (BrowserGuard.IsOwnName(request.Host.Host) || hosts.Contains(request.Host.Host, StringComparer.OrdinalIgnoreCase));

    /// <summary>Whether a request changes nothing by its method.</summary>
    public static bool IsRead(HttpRequest request) => HttpRules.IsRead(request) || HttpMethods.IsOptions(request.Method);

    /// <summary>Why a dashboard that writes does not change a keyspace; null if it does.</summary>
    public static string? ProblemOfKeyspace(string? keyspace, DashboardOptions options) =>
        keyspace == GuardPolicy.Keyspace.Value && !options.MayWriteGuards ? "This dashboard does not change guards. Use qs guard, or start it with --write-guards."
        : keyspace == AccessPolicy.Keyspace.Value && !options.MayWriteAccess ? "This dashboard does not change access rights. Use qs access, or start it with --write-access."
        : keyspace == ShardTable.Keyspace.Value ? "The dashboard does not change shard tables. Use qs region shard."
        : keyspace == RolloutNames.Keyspace.Value ? "These rows cannot be edited. Use the page Rollouts, or qs rollout."
        : null;

    /// <summary>Why a change is refused; null if it may be made.</summary>
    public static string? ProblemOfChange(HttpRequest request, bool mayWrite) =>
        !mayWrite ? "This dashboard only reads. Start it with --write to change anything."
        : request.Headers[Header] != "1" ? $"A change needs the header '{Header}: 1'."
        : null;

    /// <summary>For a request that puts or deletes one key.</summary>
    public static void ThrowIfUnconditional(HttpRequest request)
    {
        if (!request.Headers.ContainsKey("If-Match") && !request.Headers.ContainsKey("If-None-Match"))
        {
            throw new BadRequestException(
                "A change of a key needs the revision that you have read, in the header If-Match, or 'If-None-Match: *' for a new key.",
                StatusCodes.Status428PreconditionRequired);
        }
    }
}
