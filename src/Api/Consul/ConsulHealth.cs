using System.Net;
using Microsoft.AspNetCore.Http;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>
/// The two routes that clients of Consul use as a health check, Spring's without its token. They need no credentials, and show no more than
/// <c>/healthz/ready</c> does.
/// </summary>
internal static class ConsulHealth
{
    private const string Leader = "/v1/status/leader";
    private const string Services = "/v1/catalog/services";

    /// <summary>
    /// False for a blocking query of the catalog: that is service discovery, which must fail and not find that all services are gone.
    /// </summary>
    public static bool IsFor(HttpRequest request, string raw) => HttpRules.IsRead(request) && raw.Split('?', 2)[0] switch
    {
        Leader => true,
        Services => !request.Query.ContainsKey("index") && !request.Query.ContainsKey("wait"),
        _ => false,
    };

    /// <summary>The leader is the address that was asked, because this node answers in its place. There are no services.</summary>
    public static Task AnswerAsync(HttpContext context, bool isReady)
    {
        if (!isReady)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.Unavailable, "This node is not ready. Use another one; qs status shows the reason.");
        }

        var connection = context.Connection;
        ConsulApi.SetHeaders(context.Response, new(1));
        context.Response.ContentType = HttpApi.Json;
        var body = context.Request.Path == Leader ? $"\"{new IPEndPoint(connection.LocalIpAddress!, connection.LocalPort)}\"" : "{}";
        return context.Response.WriteAsync(body, context.RequestAborted);
    }
}
