using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;

namespace Quicksilver.Core;

/// <summary>Opens the credentials or the token that the options of a client name.</summary>
internal static class ClientTokens
{
    /// <summary>How the client and <c>qs</c> connect if they have credentials or a token.</summary>
    public static NodeHttp Http { get; } = new() { Proxy = ProxyUse.EvenForLoopback, KeepsCookies = true };

    /// <summary>Null if the options name neither. Throws <see cref="ArgumentException"/> if the files cannot be used.</summary>
    public static TokenSource? Open(QuicksilverClientOptions options, TimeProvider time, ILoggerFactory loggers)
    {
        var identity = OpenIdentity(options, time, loggers);
        if (options.Scheme == Uri.UriSchemeHttps)
        {
            var trust = identity is null ? TrustOf(options.Authorities, time) : () => identity.Trust;
            return new HttpsTokens(identity ?? new FixedToken(options.Secret ?? "", options.Scheme, trust()), trust, options.Authorities is null)
            {
                CheckServer = options.CheckServer,
            };
        }

        if (options.Scheme == Uri.UriSchemeHttp && identity?.Scheme == Uri.UriSchemeHttps)
        {
            identity.Dispose();
            throw new ArgumentException("The credentials or the token are for a cluster with TLS. Write the URLs with https://.");
        }

        return identity;
    }

    private static TokenSource? OpenIdentity(QuicksilverClientOptions options, TimeProvider time, ILoggerFactory loggers)
    {
        if (options.Credentials is { } file)
        {
            return new CredentialFiles(file, options.Authorities, time, loggers);
        }

        return !options.HasToken ? null : new OutsideTokens(TokenOf(options, time), options.Principal, TrustOf(options.Authorities, time))
        {
            CheckServer = options.CheckServer,
        };
    }

    private static RenewedToken TokenOf(QuicksilverClientOptions options, TimeProvider time)
    {
        if (options.TokenFile is { } file && !File.Exists(file))
        {
            // Not quoted if it is the token itself.
            var shown = file.StartsWith("eyJ", StringComparison.Ordinal) ? "Name a file, not the token" : $"'{file}' does not exist";
            throw new ArgumentException($"Cannot use the token file: {shown}.");
        }

        return options.TokenCallback is { } callback ? new(callback, time) : RenewedToken.OfFile(options.TokenFile!, time);
    }

    /// <summary>Reads the file now, and again for each handshake.</summary>
    private static Func<NodeTrust> TrustOf(string? file, TimeProvider time)
    {
        var authorities = Read(file, before: null);
        return () => new(authorities = Read(file, authorities), time);
    }

    private static X509Certificate2Collection Read(string? file, X509Certificate2Collection? before)
    {
        try
        {
            return file is null ? [] : PeerCertificate.ReadAll(file);
        }
        catch (CertificateException e)
        {
            // A file that could be read before is being replaced.
            return before ?? throw new ArgumentException(e.Message, e);
        }
    }
}
