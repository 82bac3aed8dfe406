using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;

namespace Quicksilver.Api;

/// <summary>
/// Who sends the frames of a connection: its address, certificate and current token. Immutable. Each call gets a request of its
/// own from it, so the node checks credentials, rights and limits for each call, with the code that does so for gRPC.
/// </summary>
internal sealed class FrameSender
{
    private readonly FeatureCollection _features = new();
    private readonly IHttpConnectionFeature _connection;
    private readonly ITlsConnectionFeature _tls;
    private readonly string _scheme;
    private readonly StringValues _principal;

    private FrameSender(
        IHttpConnectionFeature connection, ITlsConnectionFeature tls, string scheme, StringValues principal, StringValues authorization)
    {
        (_connection, _tls, _scheme, _principal) = (connection, tls, scheme, principal);
        _features.Set(connection);
        _features.Set(tls);
        var request = new HttpRequestFeature { Method = HttpMethods.Post, Scheme = scheme, Headers = { Authorization = authorization } };
        request.Headers[Core.RenewedToken.PrincipalHeader] = principal;
        _features.Set<IHttpRequestFeature>(request);
    }

    /// <summary>Copies from the request that was upgraded, which is not safe for concurrent use.</summary>
    public static FrameSender Of(HttpContext upgrade) => new(
        new HttpConnectionFeature { RemoteIpAddress = upgrade.Connection.RemoteIpAddress, RemotePort = upgrade.Connection.RemotePort },
        new TlsConnectionFeature { ClientCertificate = upgrade.Connection.ClientCertificate },
        upgrade.Request.Scheme,
        upgrade.Request.Headers[Core.RenewedToken.PrincipalHeader],
        upgrade.Request.Headers.Authorization);

    public FrameSender WithToken(string token) => new(_connection, _tls, _scheme, _principal, $"Bearer {token}");

    /// <param name="response">Collects what is to be done at the end of the call.</param>
    public HttpContext NewRequest(IHttpResponseFeature response)
    {
        var features = new FeatureCollection(_features);
        features.Set(response);
        return new DefaultHttpContext(features);
    }
}
