using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Quicksilver.Core;
using Quicksilver.Core.Protocol;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>Answers the calls of <see cref="PlainCalls"/>, with the methods that frames and gRPC use.</summary>
internal sealed class PlainApi(IApiNode node)
{
    private static readonly string[] s_traceHeaders = ["traceparent", "tracestate"];

    // Only when it is needed: binding the methods would delay the start of every node.
    private readonly Lazy<FrameMethods> _methods = new(() => FrameMethods.Of(node));

    public async Task HandleAsync(HttpContext context, string name)
    {
        IMessage answer;
        try
        {
            answer = await CallAsync(context, name).ConfigureAwait(false);
        }
        catch (RpcException e)
        {
            (answer, context.Response.StatusCode) = (FrameFormat.ErrorOf(0, e), StatusOf(e.StatusCode));
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            return;
        }

        (context.Response.ContentType, context.Response.ContentLength) = (PlainCalls.ContentType, answer.CalculateSize());
        context.Response.Headers.CacheControl = "no-store";

        // The serializer cannot write to the response itself: it advances before it asks for memory, which Kestrel refuses.
        await context.Response.BodyWriter.WriteAsync(answer.ToByteArray()).ConfigureAwait(false);
    }

    private async Task<IMessage> CallAsync(HttpContext context, string name)
    {
        try
        {
            // A caller without valid credentials is refused before its body is read.
            await node.CheckAsync(context).ConfigureAwait(false);
            var request = context.Request;
            if (!HttpMethods.IsPost(request.Method) || request.ContentType != PlainCalls.ContentType)
            {
                throw new BadRequestException($"This path is for the .NET packages. It needs POST, with a body of {PlainCalls.ContentType}.");
            }

            var method = _methods.Value.Find(name) ?? throw new RpcException(new(StatusCode.Unimplemented, "This node does not have the method."));
            var body = await RequestBody.ReadAsync(context, Limits.MaxMessageBytes).ConfigureAwait(false);
            return await method.CallAsync(method.Parse(new(body)), new Call(method, context)).ConfigureAwait(false);
        }
        catch (InvalidProtocolBufferException)
        {
            throw new RpcException(new(StatusCode.InvalidArgument, $"The request is not one of {name} in sdk.proto."));
        }
        catch (Exception e) when (ApiError.Of(e) is { } error)
        {
            throw GrpcErrors.ToException(node, context, error);
        }
    }

    /// <summary>The client reads the status in the body. This one is for the logs of proxies.</summary>
    private static int StatusOf(StatusCode code) => code switch
    {
        StatusCode.Unauthenticated => StatusCodes.Status401Unauthorized,
        StatusCode.PermissionDenied => StatusCodes.Status403Forbidden,
        StatusCode.NotFound or StatusCode.Unimplemented => StatusCodes.Status404NotFound,
        StatusCode.ResourceExhausted => StatusCodes.Status429TooManyRequests,
        StatusCode.Unavailable => StatusCodes.Status503ServiceUnavailable,
        StatusCode.Unknown or StatusCode.Internal or StatusCode.DataLoss => StatusCodes.Status500InternalServerError,
        _ => StatusCodes.Status400BadRequest,
    };

    private sealed class Call : CarriedCall
    {
        public Call(IFrameMethod method, HttpContext context)
            : base(method, TraceOf(context.Request.Headers))
        {
            CancellationTokenCore = context.RequestAborted;
            SetRequest(context);
        }

        protected override CancellationToken CancellationTokenCore { get; }

        private static Metadata TraceOf(IHeaderDictionary headers) =>
            [.. s_traceHeaders.Where(headers.ContainsKey).Select(name => new Metadata.Entry(name, headers[name].ToString()))];
    }
}
