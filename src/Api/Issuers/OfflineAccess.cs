namespace Quicksilver.Api;

/// <summary>How <c>qs</c> and the dashboard ask an issuer for a refresh token.</summary>
internal static class OfflineAccess
{
    /// <summary>
    /// A refresh token needs <c>prompt=consent</c> (OpenID Connect Core, 11). Entra ID gives one without, and would ask an administrator.
    /// </summary>
    public static bool NeedsConsent(string issuerUrl, IEnumerable<string> scopes) =>
        scopes.Contains("offline_access") && !issuerUrl.StartsWith("https://login.microsoft", StringComparison.Ordinal);
}
