using Microsoft.AspNetCore.Http;

namespace Quicksilver.Hosting;

/// <summary>What probes are told, by the node and while it starts.</summary>
internal static class Health
{
    public const string LivePath = "/healthz/live";
    public const string ReadyPath = "/healthz/ready";

    /// <summary>Balancers probe with each of them.</summary>
    public static readonly string[] Methods = [HttpMethods.Get, HttpMethods.Head, HttpMethods.Options];

    public static Task LiveAsync(HttpContext context) => Results.Text("live\n").ExecuteAsync(context);

    /// <param name="reason">Why the node should get no requests now; null while it is ready.</param>
    public static Task ReadyAsync(HttpContext context, NodeSettings settings, string? reason) => (reason is null
        ? Results.Text("ready\n")
        : Results.Text(NodeSecurity.IsTrusted(context, settings) ? $"not ready: {reason}\n" : "not ready\n", statusCode: StatusCodes.Status503ServiceUnavailable)).ExecuteAsync(context);
}
