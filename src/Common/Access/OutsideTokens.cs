using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>The tokens of an outside issuer. They are sent over TLS only.</summary>
/// <param name="authorities">The file of the cluster's; null to trust those of the system, as for a proxy.</param>
internal sealed class OutsideTokens(RenewedToken token, string? principal, string? authorities, TimeProvider time) : TokenSource
{
    private volatile X509Certificate2Collection? _trusted;

    /// <summary>Throws <see cref="ArgumentException"/> if the files cannot be used.</summary>
    public static OutsideTokens Of(QuicksilverClientOptions options, TimeProvider time)
    {
        if (options.TokenFile is { } file && !File.Exists(file))
        {
            // Not quoted if it is the token itself.
            var shown = file.StartsWith("eyJ", StringComparison.Ordinal) ? "Name a file, not the token" : $"'{file}' does not exist";
            throw new ArgumentException($"Cannot use the token file: {shown}.");
        }

        var token = options.TokenCallback is { } callback ? new(callback, time) : RenewedToken.OfFile(options.TokenFile!, time);
        try
        {
            return new(token, options.Principal, options.Authorities, time)
            {
                _trusted = options.Authorities is { } path ? PeerCertificate.ReadAll(path) : null,
            };
        }
        catch (CertificateException e)
        {
            throw new ArgumentException(e.Message, e);
        }
    }

    /// <inheritdoc/>
    public override string Token => token.Current;

    /// <inheritdoc/>
    public override string Scheme => Uri.UriSchemeHttps;

    /// <inheritdoc/>
    public override async ValueTask AuthorizeAsync(HttpRequestMessage request, CancellationToken cancellation)
    {
        try
        {
            request.Headers.Authorization = new("Bearer", await token.GetAsync(cancellation).ConfigureAwait(false));
        }
        catch (AuthenticationException e)
        {
            throw new NoTokenException(e.Message);
        }

        if (principal is not null)
        {
            request.Headers.Add(RenewedToken.PrincipalHeader, principal);
        }
    }

    /// <inheritdoc/>
    public override bool Trusts(X509Certificate? shown, X509Chain? sent, SslPolicyErrors errors, string host)
    {
        if (authorities is null)
        {
            return errors == SslPolicyErrors.None
                ? true
                : throw new UntrustedNodeException("the system does not trust its certificate. Set Authorities (--authorities) to ca.pem");
        }

        try
        {
            _trusted = PeerCertificate.ReadAll(authorities) is { Count: > 0 } read ? read : _trusted;
        }
        catch (CertificateException)
        {
            // The file is being replaced.
        }

        return PeerCertificate.IsOfNode(shown, sent, _trusted!, time.GetUtcNow(), host);
    }

    public override void Dispose()
    {
        // A renewal that runs ends by itself.
    }
}
