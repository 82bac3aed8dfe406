using System.Globalization;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Microsoft.AspNetCore.Http;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>Turns exceptions into the errors that <c>quicksilver.proto</c> describes.</summary>
internal sealed class GrpcErrors(IApiNode node) : Interceptor
{
    public override async Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
        TRequest request, ServerCallContext context, UnaryServerMethod<TRequest, TResponse> continuation)
    {
        try
        {
            return await continuation(request, context).ConfigureAwait(false);
        }
        catch (Exception e) when (ApiError.Of(e) is { } error)
        {
            throw ToException(node, context.GetHttpContext(), error);
        }
    }

    public override async Task<TResponse> ClientStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream, ServerCallContext context, ClientStreamingServerMethod<TRequest, TResponse> continuation)
    {
        try
        {
            return await continuation(requestStream, context).ConfigureAwait(false);
        }
        catch (Exception e) when (ApiError.Of(e) is { } error)
        {
            throw ToException(node, context.GetHttpContext(), error);
        }
    }

    public override async Task ServerStreamingServerHandler<TRequest, TResponse>(
        TRequest request, IServerStreamWriter<TResponse> responseStream, ServerCallContext context, ServerStreamingServerMethod<TRequest, TResponse> continuation)
    {
        try
        {
            await continuation(request, responseStream, context).ConfigureAwait(false);
        }
        catch (Exception e) when (ApiError.Of(e) is { } error)
        {
            throw ToException(node, context.GetHttpContext(), error);
        }
    }

    /// <summary>
    /// Refuses nobodies before their message is read, which may be large. False where the response is written: an error without a message is all headers.
    /// </summary>
    public static async ValueTask<bool> IsAdmittedAsync(HttpContext context, IApiNode node)
    {
        try
        {
            await node.CheckAsync(context).ConfigureAwait(false);
            return true;
        }
        catch (QuicksilverException e)
        {
            var error = ApiError.Of(e)!;
            if (error.Refusal is { } refusal)
            {
                node.OnRefused(context, refusal);
            }

            Write(context, error);
            return false;
        }
    }

    /// <summary>Answers a call that does not reach its service.</summary>
    public static void Write(HttpContext context, ApiError error)
    {
        var headers = context.Response.Headers;
        headers.ContentType = "application/grpc";
        headers["grpc-status"] = ((int)error.Grpc).ToString(CultureInfo.InvariantCulture);
        headers["grpc-message"] = Uri.EscapeDataString(error.Message);
        headers["quicksilver-error"] = error.Code;
        if (error.RetryAfter is { } pause)
        {
            headers["quicksilver-retry-after-ms"] = pause.TotalMilliseconds.ToString("0", CultureInfo.InvariantCulture);
        }
    }

    /// <summary>Also tells the node of a refusal.</summary>
    public static RpcException ToException(IApiNode node, HttpContext context, ApiError error)
    {
        if (error.Refusal is { } refusal)
        {
            node.OnRefused(context, refusal);
        }

        var trailers = new Metadata { { "quicksilver-error", error.Code } };
        if (error.Outcome != WriteOutcome.NotAWrite)
        {
            trailers.Add("quicksilver-outcome", error.Outcome.ToString());
        }

        if (error.Operation is { } id)
        {
            trailers.Add("quicksilver-operation", id.ToString());
        }

        if (error.RetryAfter is { } pause)
        {
            trailers.Add("quicksilver-retry-after-ms", pause.TotalMilliseconds.ToString("0", CultureInfo.InvariantCulture));
        }

        if (error.Reasons != ErrorReasons.None)
        {
            trailers.Add(ReasonNames.Header, ReasonNames.ToHeader(error.Reasons));
        }

        return new(new(error.Grpc, error.Message), trailers);
    }
}
