using System.Text;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;

namespace Quicksilver.Dashboard;

/// <summary>
/// Sends the client's secret in the header, which is the default of OpenID Connect, unless the issuer does not list that. The handler of
/// ASP.NET Core only sends it in the body.
/// </summary>
internal sealed class ClientAuthentication(DashboardSignIn signIn) : DelegatingHandler
{
    private volatile bool _isBasic;

    public void Prepare(OpenIdConnectConfiguration issuer, OpenIdConnectMessage request)
    {
        var methods = issuer.TokenEndpointAuthMethodsSupported;
        _isBasic = signIn.ClientSecret is not null && (methods.Count == 0 || methods.Contains("client_secret_basic"));

        // Okta takes even the ID in the body for a second set of credentials.
        (request.ClientId, request.ClientSecret) = _isBasic ? (null, null) : (signIn.ClientId, signIn.ClientSecret);
    }

    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (request.RequestUri?.Scheme != Uri.UriSchemeHttps)
        {
            throw new HttpRequestException("The issuer's discovery document names a URL without https://.");
        }

        // Only requests that get or revoke a token are a POST. RFC 6749, section 2.3.1, encodes both parts.
        if (_isBasic && request.Method == HttpMethod.Post)
        {
            var pair = $"{Uri.EscapeDataString(signIn.ClientId)}:{Uri.EscapeDataString(signIn.ClientSecret!)}";
            request.Headers.Authorization = new("Basic", Convert.ToBase64String(Encoding.ASCII.GetBytes(pair)));
        }

        return base.SendAsync(request, cancellationToken);
    }
}
