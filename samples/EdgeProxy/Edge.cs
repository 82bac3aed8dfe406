using System.Text;
using Microsoft.AspNetCore.Http.Extensions;
using Microsoft.AspNetCore.Http.Features;
using Quicksilver.Client;
using Yarp.ReverseProxy.Forwarder;
using Yarp.ReverseProxy.Transforms.Builder;

namespace Quicksilver.Samples.EdgeProxy;

/// <summary>The value of a host name in the keyspace edge-tenants.</summary>
internal sealed record Tenant(string Origin)
{
    public bool HasValidOrigin() => Uri.TryCreate(Origin, UriKind.Absolute, out var uri) && uri.Scheme is "http" or "https";
}

/// <summary>Blocks, redirects or forwards a request. It reads only from memory, so no request waits for Quicksilver.</summary>
internal sealed class Edge(
    ITable<Tenant> tenants,
    ITable<Uri> redirects,
    BlockList blocked,
    IHttpForwarder forwarder,
    ITransformBuilder transforms) : IDisposable
{
    private readonly HttpMessageInvoker _origins = new ForwarderHttpClientFactory().CreateClient(new() { NewConfig = new() });

    // The default transforms set the X-Forwarded headers, which tell the origin its tenant and the caller.
    private readonly HttpTransformer _headers = transforms.Create(_ => { });

    public static string HostOf(HttpContext context) => new HostString(context.Request.Host.Host).ToUriComponent().ToLowerInvariant();

    public async Task HandleAsync(HttpContext context)
    {
        var host = HostOf(context);
        var caller = context.Connection.RemoteIpAddress;
        if (caller is not null && blocked.Contains(caller))
        {
            context.Response.StatusCode = StatusCodes.Status403Forbidden;
        }
        else if (redirects.Current.TryGetValue(host + context.Request.Path.Value, out var target)
            || redirects.Current.TryGetValue(host + EncodedPathOf(context), out target))
        {
            context.Response.Redirect(Ascii.IsValid(target.OriginalString) ? target.OriginalString : UriHelper.Encode(target), permanent: true);
        }
        else if (tenants.Current.TryGetValue(host, out var tenant))
        {
            await forwarder.SendAsync(context, tenant.Origin, _origins, ForwarderRequestConfig.Empty, _headers);
        }
        else
        {
            context.Response.StatusCode = StatusCodes.Status404NotFound;
        }
    }

    public void Dispose() => _origins.Dispose();

    private static string EncodedPathOf(HttpContext context) => context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget.Split('?')[0];
}
