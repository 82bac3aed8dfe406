using System.Globalization;
using Microsoft.AspNetCore.Http;

namespace Quicksilver.Api;

/// <summary>What HTTP expects of every route: of the API, of the dashboard, and of a node that still starts.</summary>
internal static class HttpRules
{
    public const string Events = "text/event-stream";

    /// <summary>Of path and query. Most proxies take no more.</summary>
    public const int MaxTargetBytes = 8 * 1024;

    /// <summary>The limit for the web server, which refuses without a word. It is far above ours: 10,000 keys of 36 bytes are below it.</summary>
    public const int MaxRequestLineBytes = 512 * 1024;

    private const string Reads = "GET, HEAD";

    /// <summary>Where an error does not say how long to wait.</summary>
    public static readonly TimeSpan DefaultPause = TimeSpan.FromSeconds(1);

    public static bool IsRead(HttpRequest request) => HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method);

    public static bool IsGrpc(HttpRequest request) => request.ContentType?.StartsWith("application/grpc", StringComparison.OrdinalIgnoreCase) == true;

    /// <summary>Balancers and Prometheus ask under whatever name the machine has, and without credentials.</summary>
    public static bool IsForMonitoring(PathString path) => IsHealth(path) || path == "/metrics" || path.StartsWithSegments("/grpc.health.v1.Health");

    private static bool IsHealth(PathString path) => path.StartsWithSegments("/healthz");

    public static bool WantsEvents(HttpRequest request) => request.Headers.Accept.ToString().Contains(Events, StringComparison.OrdinalIgnoreCase);

    /// <param name="raw">Path and query as the client sent them.</param>
    public static void ThrowIfTooLong(string raw)
    {
        if (raw.Length > MaxTargetBytes)
        {
            throw new BadRequestException(
                $"The URL has {raw.Length} bytes; the limit is {MaxTargetBytes}. To read many keys, send them in the body of POST /v1/KEYSPACE:get.", StatusCodes.Status414UriTooLong);
        }
    }

    /// <summary>For a method that a route has nothing to do for: answers OPTIONS, and throws <see cref="BadRequestException"/> for all others.</summary>
    public static Task AnswerOtherMethodAsync(HttpContext context, string allowed)
    {
        context.Response.Headers.Allow = $"{allowed}, OPTIONS";
        if (!HttpMethods.IsOptions(context.Request.Method))
        {
            throw new BadRequestException($"{context.Request.Method} is not possible here. Use {allowed}.", StatusCodes.Status405MethodNotAllowed);
        }

        context.Response.StatusCode = StatusCodes.Status204NoContent;
        return Task.CompletedTask;
    }

    /// <summary>Whether a request is one for a route that is only read. False where its response is written.</summary>
    public static async ValueTask<bool> IsAdmittedToReadAsync(HttpContext context)
    {
        var request = context.Request;
        context.Response.Headers.CacheControl = "no-store";
        try
        {
            if (IsRead(request))
            {
                // A balancer must not take a node out of service for what its probe carries along.
                if (!IsForMonitoring(request.Path))
                {
                    await RequestBody.ThrowIfAnyAsync(context).ConfigureAwait(false);
                }

                return true;
            }

            await AnswerOtherMethodAsync(context, Reads).ConfigureAwait(false);

            // HAProxy probes with OPTIONS, and would take 204 for a node that is ready.
            if (IsHealth(request.Path))
            {
                context.Response.StatusCode = StatusCodes.Status200OK;
                return true;
            }
        }
        catch (Exception e) when (e is BadRequestException or BadHttpRequestException)
        {
            await HttpApi.WriteAsync(context, ApiError.Of(e)!).ConfigureAwait(false);
        }

        return false;
    }

    /// <summary>
    /// Answers a request of a node's port with an error, in the form that its sender understands. An <c>EventSource</c> gives up for good at any status but
    /// 200: for an error that passes it gets a stream that ends at once.
    /// </summary>
    public static Task WriteErrorAsync(HttpContext context, ApiError error)
    {
        var request = context.Request;
        if (IsGrpc(request))
        {
            GrpcErrors.Write(context, error);
            return Task.CompletedTask;
        }

        if (error.Http is not (429 or 503 or 504) || !HttpMethods.IsGet(request.Method) || !WantsEvents(request) || !request.Query.ContainsKey("watch"))
        {
            return HttpApi.WriteAsync(context, error);
        }

        context.Response.ContentType = Events;
        context.Response.Headers.CacheControl = "no-store";
        var pause = error.RetryAfter > DefaultPause ? error.RetryAfter.Value : DefaultPause;

        // No empty line: it ends an event, and one without an ID makes some clients forget the last.
        return context.Response.WriteAsync(
            string.Create(CultureInfo.InvariantCulture, $": {error.Message.ReplaceLineEndings(" ")}\nretry: {pause.TotalMilliseconds:0}\n"), context.RequestAborted);
    }
}
