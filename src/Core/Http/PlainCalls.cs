using System.Net;
using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;

namespace Quicksilver.Core.Protocol;

/// <summary>
/// Sends each unary call of <c>sdk.proto</c> as an ordinary POST request, which every HTTP/1.1 proxy passes on. A call ends as it
/// would over gRPC: with its response or an <see cref="RpcException"/>. Safe for concurrent use.
/// </summary>
/// <param name="node">Ends with a slash.</param>
internal sealed class PlainCalls(Uri node, HttpClient http, TimeProvider time) : UnaryInvoker
{
    /// <summary>The name of the method follows. The path is below <c>/v1</c>, because some proxies pass on nothing else.</summary>
    public const string Path = "/v1/:calls/";

    /// <summary>The body of an error has this type too, and is a <see cref="FrameHead"/>.</summary>
    public const string ContentType = "application/x-protobuf";

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) =>
        FrameFormat.CallOf(CallAsync(method, options, (IMessage)request));

    private async Task<TResponse> CallAsync<TRequest, TResponse>(Method<TRequest, TResponse> method, CallOptions options, IMessage message)
    {
        var left = options.Deadline - time.GetUtcNow().UtcDateTime;
        using var late = new CancellationTokenSource(left < TimeSpan.Zero ? TimeSpan.Zero : left ?? Timeout.InfiniteTimeSpan, time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(late.Token, options.CancellationToken);
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(node, $".{Path}{method.Name}"))
        {
            Version = HttpVersion.Version20, VersionPolicy = HttpVersionPolicy.RequestVersionOrLower,
            Content = new ByteArrayContent(message.ToByteArray()) { Headers = { ContentType = new(ContentType) } },
        };
        foreach (var header in options.Headers ?? Metadata.Empty)
        {
            request.Headers.TryAddWithoutValidation(header.Key, header.Value);
        }

        try
        {
            using var response = await http.SendAsync(request, end.Token).ConfigureAwait(false);
            var body = await response.Content.ReadAsByteArrayAsync(end.Token).ConfigureAwait(false);
            return response.StatusCode == HttpStatusCode.OK && response.Content.Headers.ContentType?.MediaType == ContentType
                ? FrameFormat.ReadBody(method.ResponseMarshaller, new(body))
                : throw ErrorOf(response, body);
        }
        catch (Exception e) when (e is not (RpcException or OutOfMemoryException))
        {
            var code = options.CancellationToken.IsCancellationRequested ? StatusCode.Cancelled
                : late.IsCancellationRequested ? StatusCode.DeadlineExceeded
                : StatusCode.Unavailable;

            // The message of a parser can quote a value.
            var cause = e is JsonException or InvalidProtocolBufferException ? "The answer is malformed." : e.GetBaseException().Message;
            throw new RpcException(new(code, cause, e));
        }
    }

    /// <summary>Only the node's own refusal says that nothing was done. The status of a proxy leaves the outcome unknown.</summary>
    private static RpcException ErrorOf(HttpResponseMessage response, byte[] body)
    {
        var (status, type) = ((int)response.StatusCode, response.Content.Headers.ContentType?.MediaType);
        if (type == ContentType)
        {
            return FrameHead.Parser.ParseFrom(body).ToException();
        }

        using var problem = type == "application/problem+json" ? JsonDocument.Parse(body) : null;
        var detail = problem?.RootElement.TryGetProperty("detail", out var said) == true ? $": {said.GetString()}" : "";
        return new(new(status is 429 or (>= 502 and <= 504) ? StatusCode.Unavailable : StatusCode.Unknown, $"status {status}{detail}"));
    }
}
