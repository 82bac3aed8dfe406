namespace Quicksilver.Model;

/// <summary>A server that gives its keys only to callers with a token, as Kubernetes does.</summary>
/// <param name="Server">Its scheme, host and port. No other server gets the token.</param>
/// <param name="AuthoritiesFile">That its certificate is checked with; null for those of the issuer.</param>
internal sealed record DiscoveryAccess(Uri Server, string TokenFile, string? AuthoritiesFile);
