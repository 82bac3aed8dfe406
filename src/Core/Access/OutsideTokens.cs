using System.Security.Authentication;

namespace Quicksilver.Core;

/// <summary>The tokens of an outside issuer. They are sent over TLS only.</summary>
internal sealed class OutsideTokens(RenewedToken token, string? principal, Func<NodeTrust> trust) : TokenSource
{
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
    public override NodeTrust Trust => trust();

    public override void Dispose()
    {
        // A renewal that runs ends by itself.
    }
}
