using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace Quicksilver.Api;

/// <summary>A call of <see cref="SdkService"/> that has not come by gRPC, as its method sees it.</summary>
internal abstract class CarriedCall(IFrameMethod method, Metadata headers) : ServerCallContext
{
    /// <summary>Where <see cref="ServerCallContextExtensions.GetHttpContext"/> looks in a context that ASP.NET Core did not make.</summary>
    private const string HttpContextKey = "__HttpContext";

    public IFrameMethod Target => method;

    protected override string MethodCore => method.FullName;

    protected override string HostCore => "";

    protected override string PeerCore => "";

    protected override DateTime DeadlineCore => DateTime.MaxValue;

    protected override Metadata RequestHeadersCore => headers;

    protected override Metadata ResponseTrailersCore => throw new NotSupportedException("Only errors have trailers.");

    protected override Status StatusCore { get; set; }

    protected override WriteOptions? WriteOptionsCore { get; set; }

    protected override AuthContext AuthContextCore => throw new NotSupportedException("The request of the call says who sent it.");

    protected void SetRequest(HttpContext request) => UserState[HttpContextKey] = request;

    protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) =>
        throw new NotSupportedException("The response has no headers.");

    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
        throw new NotSupportedException();
}
