using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>
/// A request <c>POST ROOT/KEYSPACE/ROUTE</c> that only reads, with JSON in both directions. It is a POST so that keys and the names
/// of users are in no URL. Bytes are base64. The session is in the same header as below <c>/v1</c>, so the page reads its own writes.
/// </summary>
internal sealed class PageQuery(
    IQuicksilverClient client, string keyspace, string route, ReadOnlyMemory<byte> body, HttpContext request)
{
    public static readonly ReadOptions SmallValues = new() { WithLargeValues = false };

    /// <summary>A value, with room for its escapes.</summary>
    private const int MaxBodyBytes = 2 * Limits.MaxValueBytes;

    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web)
    {
        Encoder = JsonBytes.Options.Encoder,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    public IQuicksilverClient Client => client;

    public IKeyspace Keyspace { get; } = client.Keyspace(keyspace);

    public string Route => route;

    public CancellationToken Cancellation => request.RequestAborted;

    public HttpContext Context => request;

    /// <param name="answer">Returns what is sent as JSON; null for an unknown route.</param>
    /// <param name="writes">For a change that has the form of a query.</param>
    public static async Task RunAsync(
        HttpContext context, IApiClients clients, RequestTarget target, Func<PageQuery, Task<object?>> answer, int writes = 0)
    {
        var parameters = new Parameters(context, target.Query);
        var client = await clients.OpenAsync(context, parameters.Session(), writes).ConfigureAwait(false);
        parameters.ThrowIfUnknown();
        var body = await RequestBody.ReadJsonAsync(context, MaxBodyBytes).ConfigureAwait(false);
        var result = target is { Keyspace: { } keyspace, Key: { } route }
            ? await answer(new(client, keyspace, Encoding.UTF8.GetString(route), body, context)).ConfigureAwait(false)
            : null;
        var json = ToJson(result);
        if (client.Session is { } session)
        {
            context.Response.Headers[Parameters.SessionHeader] = session.ToString();
        }

        (context.Response.ContentType, context.Response.ContentLength) = (HttpApi.Json, json.Length);
        await context.Response.BodyWriter.WriteAsync(json, context.RequestAborted).ConfigureAwait(false);
    }

    /// <param name="answer">Null for an unknown route, which throws <see cref="BadRequestException"/>.</param>
    public static byte[] ToJson(object? answer) => JsonSerializer.SerializeToUtf8Bytes(
        answer ?? throw new BadRequestException("There is nothing here.", StatusCodes.Status404NotFound), Json);

    /// <summary>Throws <see cref="BadRequestException"/> if the body has another form.</summary>
    public T Read<T>()
    {
        try
        {
            return JsonSerializer.Deserialize<T>(body.Span, Json) ?? throw new BadRequestException("The body must be a JSON object.");
        }
        catch (Exception e) when (e is JsonException or NotSupportedException)
        {
            throw new BadRequestException($"The body is not what this route takes: {e.Message}");
        }
    }
}
