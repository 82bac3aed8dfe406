using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http.Features;
using Quicksilver.Core.Protocol;

namespace Quicksilver.Api;

/// <summary>
/// One call that came as a frame, as its method sees it. It counts against the limits of its principal until it is disposed.
/// </summary>
internal sealed class FrameCall : CarriedCall, IPartSender, IThreadPoolWorkItem, IDisposable
{
    private readonly FrameSession _session;
    private readonly Ending _ending = new();

    // Not disposed: a frame that cancels the call may come at any time. It holds nothing that has to be given back.
    private readonly CancellationTokenSource _cancelled = new();
    private FrameHead? _partHead;
    private int _partsBytes;

    public FrameCall(FrameSession session, ulong id, IFrameMethod method, object request, Metadata headers, FrameSender sender)
        : base(method, headers)
    {
        (_session, Id, Request) = (session, id, request);
        SetRequest(sender.NewRequest(_ending));
    }

    public ulong Id { get; }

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

    protected override CancellationToken CancellationTokenCore => _cancelled.Token;

    /// <summary>Keeps what the node registers for the end of a request.</summary>
    private sealed class Ending : HttpResponseFeature
    {
        private Action? _callbacks;

        public override void OnCompleted(Func<object, Task> callback, object state) => _callbacks += () => _ = callback(state);

        public void Run() => _callbacks?.Invoke();
    }
}
