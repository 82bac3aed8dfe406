using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Lets people sign in at an OpenID Connect provider. Each has the rights of all principals that trust rules give them.</summary>
/// <param name="issuer">As named in <c>qs access issuer add</c>.</param>
/// <param name="clientId">Of the dashboard at that provider. It must be an audience of the issuer.</param>
public sealed class DashboardSignIn(string issuer, string clientId)
{
    public string Issuer => issuer;

    public string ClientId => clientId;

    /// <summary>Default none, for a public client.</summary>
    public string? ClientSecret { get; init; }

    /// <summary>To ask for beside <c>openid</c> and <c>profile</c>. Default none.</summary>
    public IReadOnlyList<string> Scopes { get; init; } = [];

    /// <summary>
    /// Of the dashboard's page for browsers, if a proxy changes it. The redirect URI is <c>signin/callback</c> below it. Default: as the
    /// request has it.
    /// </summary>
    public Uri? Address { get; init; }

    /// <summary>Whom a person without access is told to ask, such as a team and its address. Default: an administrator.</summary>
    public string? Contact { get; init; }

    internal void ThrowIfUnusable()
    {
        if (!Names.IsValid(issuer) || string.IsNullOrWhiteSpace(clientId))
        {
            throw new ArgumentException("The sign-in needs the name of an issuer, as in qs access issuer add, and a client ID.");
        }

        if (Address is not (null or { IsAbsoluteUri: true, Scheme: "https" } or { IsAbsoluteUri: true, Scheme: "http", IsLoopback: true }))
        {
            throw new ArgumentException($"The address of the dashboard is '{Address}'; it must start with https://.");
        }
    }
}
