using System.Buffers;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Quicksilver.Core.Protocol;

namespace Quicksilver.Api;

/// <summary>
/// The methods of <see cref="SdkService"/> by name, with the errors that gRPC gives them. A new one in <c>sdk.proto</c> is here by
/// itself.
/// </summary>
internal sealed class FrameMethods : ServiceBinderBase
{
    private readonly Dictionary<string, IFrameMethod> _methods = [];
    private readonly GrpcErrors _errors;

    private FrameMethods(GrpcErrors errors) => _errors = errors;

    public static FrameMethods Of(IApiNode node)
    {
        var methods = new FrameMethods(new(node));
        Node.BindService(methods, new SdkService(node));
        return methods;
    }

    public IFrameMethod? Find(string name) => _methods.GetValueOrDefault(name);

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) =>
        _methods.Add(method.Name, new Unary<TRequest, TResponse>(method, handler!, _errors));

    private sealed class Unary<TRequest, TResponse>(
        Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse> handler, GrpcErrors errors) : IFrameMethod
        where TRequest : class
        where TResponse : class
    {
        public string FullName => method.FullName;

        public bool HasSideEffects { get; } = Node.Descriptor.FindMethodByName(method.Name).GetOptions()?.IdempotencyLevel
            != MethodOptions.Types.IdempotencyLevel.NoSideEffects;

        public object Parse(in ReadOnlySequence<byte> request) => FrameFormat.ReadBody(method.RequestMarshaller, request);

        public async ValueTask<IMessage> CallAsync(object request, ServerCallContext context) =>
            (IMessage)await errors.UnaryServerHandler((TRequest)request, context, handler).ConfigureAwait(false);
    }
}

internal interface IFrameMethod
{
    string FullName { get; }

    /// <summary>True unless <c>sdk.proto</c> says otherwise.</summary>
    bool HasSideEffects { get; }

    /// <summary>Throws <see cref="InvalidProtocolBufferException"/>.</summary>
    object Parse(in ReadOnlySequence<byte> request);

    /// <summary>Throws <see cref="RpcException"/> for what the caller is to hear.</summary>
    ValueTask<IMessage> CallAsync(object request, ServerCallContext context);
}
