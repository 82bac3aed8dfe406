using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http.Features;
using Quicksilver.Core.Protocol;

namespace Quicksilver.Api;

/// <summary>
/// One call that came as a frame, as its method sees it. It counts against the limits of its principal until it is disposed.
/// </summary>
internal sealed class FrameCall : ServerCallContext, IPartSender, IThreadPoolWorkItem, IDisposable
{
    /// <summary>Where <see cref="ServerCallContextExtensions.GetHttpContext"/> looks in a context that ASP.NET Core did not make.</summary>
    private const string HttpContextKey = "__HttpContext";

    private readonly FrameSession _session;
    private readonly Ending _ending = new();

    // Not disposed: a frame that cancels the call may come at any time. It holds nothing that has to be given back.
    private readonly CancellationTokenSource _cancelled = new();
    private FrameHead? _partHead;
    private int _partsBytes;

    public FrameCall(FrameSession session, ulong id, IFrameMethod method, object request, Metadata headers, FrameSender sender)
    {
        (_session, Id, Target, Request, RequestHeadersCore) = (session, id, method, request, headers);
        UserState[HttpContextKey] = sender.NewRequest(_ending);
    }

    public ulong Id { get; }

    public IFrameMethod Target { get; }

    public object Request { get; }

    public bool TakesParts { get; init; }

    public TimeProvider Time => _session.Time;

    public bool TrySend(IMessage part)
    {
        var bytes = part.CalculateSize();
        _partsBytes += bytes;
        return _partsBytes <= FrameFormat.MaxPartsBytes
            && _session.TrySendPart(_partHead ??= new() { Kind = FrameKind.Part, Id = Id }, part, bytes);
    }

    public void Execute() => _ = _session.AnswerAsync(this);

    public void Cancel() => _ = _cancelled.CancelAsync();

    public void Dispose()
    {
        _ending.Run();
        _session.Forget(Id);
    }

    protected override string MethodCore => Target.FullName;

    protected override string HostCore => "";

    protected override string PeerCore => "";

    protected override DateTime DeadlineCore => DateTime.MaxValue;

    protected override Metadata RequestHeadersCore { get; }

    protected override CancellationToken CancellationTokenCore => _cancelled.Token;

    protected override Metadata ResponseTrailersCore => throw new NotSupportedException("Only errors have trailers in a frame.");

    protected override Status StatusCore { get; set; }

    protected override WriteOptions? WriteOptionsCore { get; set; }

    protected override AuthContext AuthContextCore => throw new NotSupportedException("The request of the call says who sent it.");

    protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) =>
        throw new NotSupportedException("A frame has no headers.");

    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
        throw new NotSupportedException();

    /// <summary>Keeps what the node registers for the end of a request.</summary>
    private sealed class Ending : HttpResponseFeature
    {
        private Action? _callbacks;

        public override void OnCompleted(Func<object, Task> callback, object state) => _callbacks += () => _ = callback(state);

        public void Run() => _callbacks?.Invoke();
    }
}
