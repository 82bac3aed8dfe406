using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quicksilver.Core;

namespace Quicksilver.Configuration;

/// <summary>Authenticates the application and the nodes. The files are read for each stream, so replaced ones need no restart.</summary>
internal sealed class NodeAccess(SourcePlan plan)
{
    /// <summary>Each has connections of its own: a shared pool could hand out the silent one that was just given up.</summary>
    public NodeClient Open(Uri endpoint)
    {
        var (token, authorities) = plan.Connection.Credentials is { } file ? Read(file, ReadCredentials) : (plan.Connection.Secret, []);
        if (plan.Connection.Authority is { } authority)
        {
            authorities = Read(authority, Pem.RequireCertificates);
        }

        if (authorities.Count > 0 && endpoint.Scheme != Uri.UriSchemeHttps)
        {
            throw new AuthenticationException("The credentials are for a cluster with TLS. Write the endpoint with https://.");
        }

        var trust = new NodeTrust(authorities, TimeProvider.System)
        {
            AlsoTrustsSystem = plan.Connection.Authority is null, ChecksOnlyHostName = true, Setting = "Authority in the connection string",
        };
        TokenSource tokens = plan.Token is { } outside
            ? new OutsideTokens(outside, plan.Connection.Principal, () => trust)
            : new FixedToken(token ?? "", endpoint.Scheme, trust);
        return new(new NodeHttp().Open(endpoint, tokens), endpoint, plan);
    }

    private static T Read<T>(string file, Func<string, T> parse)
    {
        try
        {
            return parse(TextFile.Read(file, isStrict: false));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException or CryptographicException or ArgumentException)
        {
            throw new AuthenticationException($"Cannot use '{file}': {(e is CryptographicException or ArgumentException ? "its key or certificate is missing or corrupted." : e.Message)}");
        }
    }

    private (string? Token, X509Certificate2Collection Authorities) ReadCredentials(string text)
    {
        using var credentials = Credentials.Parse(text);
        return (credentials.CreateToken(plan.Time.GetUtcNow()), credentials.Authorities);
    }
}
