using System.Buffers;
using System.IO.Pipelines;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Core.Protocol;

namespace Quicksilver.Api;

/// <summary>
/// The node's side of one upgraded connection.
/// Invariant: its memory is bounded, whatever the client does: by the number of calls, the size of a frame, and the bytes of
/// unsent responses.
/// </summary>
internal sealed partial class FrameSession : IDisposable
{
    /// <summary>Beyond this, responses of reads that are not small are left to gRPC until the client has read the others.</summary>
    public const int MaxUnsentBytes = 4 * 1024 * 1024;

    /// <summary>Beyond this, each call that has a part to send ends instead. Its client asks again when it has read that far.</summary>
    public const int MaxUnsentPartBytes = 256 * 1024;

    private const int SmallResponseBytes = 4 * 1024;

    public static readonly TimeSpan CheckPeriod = TimeSpan.FromSeconds(10);

    /// <summary>For one write to a client that does not read.</summary>
    public static readonly TimeSpan StallLimit = TimeSpan.FromSeconds(30);

    /// <summary>As long as Kestrel keeps a connection that sends nothing. A client sends a heartbeat every second.</summary>
    public static readonly TimeSpan IdleLimit = TimeSpan.FromSeconds(130);

    /// <summary>For calls that were on their way when the client was asked to close, and for the last frames to leave.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);

    private readonly Stream _stream;
    private readonly FrameServices _services;
    private readonly FrameWriter _writer;
    private readonly CancellationTokenSource _ended = new();

    private readonly Lock _gate = new();

    // Null for a call that is refused without being made. A call stays until its answer is written.
    private readonly Dictionary<ulong, FrameCall?> _calls = [];
    private volatile FrameSender _sender;
    private long _lastFrame;
    private (long? Number, long Since) _write;
    private bool _isOpen;

    public FrameSession(Stream stream, FrameSender sender, FrameServices services)
    {
        (_stream, _sender, _services) = (stream, sender, services);
        _writer = new(stream, _ => End());
        _lastFrame = services.Time.GetTimestamp();
    }

    public TimeProvider Time => _services.Time;

    /// <summary>Serves the connection until it ends. The stream is not used afterwards.</summary>
    /// <param name="abort">Closes the connection, so that a write to a client that does not read ends.</param>
    /// <param name="stopping">The node stops: calls that have begun are answered.</param>
    public async Task RunAsync(Action abort, CancellationToken stopping)
    {
        var reading = ReadAsync();
        try
        {
            await SuperviseAsync(stopping).ConfigureAwait(false);
        }
        finally
        {
            End();
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await FinishAsync(abort).ConfigureAwait(false);
        }

        await reading.ConfigureAwait(false);
    }

    private async Task FinishAsync(Action abort)
    {
        lock (_gate)
        {
            foreach (var call in _calls.Values)
            {
                call?.Cancel();
            }
        }

        var written = _writer.EndAsync();
        await written.WaitAsync(Grace, Time, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!written.IsCompleted)
        {
            abort();
            await written.ConfigureAwait(false);
        }
    }

    /// <summary>After <see cref="RunAsync"/>.</summary>
    public void Dispose() => _ended.Dispose();

    private void End() => _ = _ended.CancelAsync();

    private async Task ReadAsync()
    {
        // The loop may give its thread to a call, which must not delay the supervision.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            // A connection that waits for its next frame has no buffer.
            var input = PipeReader.Create(_stream, new(bufferSize: 16 * 1024, leaveOpen: true, useZeroByteReads: true));
            await FrameReader.RunAsync(input, OnFrame, _ended.Token).ConfigureAwait(false);
        }
        catch (MalformedDataException e)
        {
            Close(e.Message);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The client is gone, or this side has ended the connection.
        }
        finally
        {
            End();
        }
    }

    private async Task SuperviseAsync(CancellationToken stopping)
    {
        using var wake = CancellationTokenSource.CreateLinkedTokenSource(stopping, _ended.Token);
        string? why = null;
        while (why is null)
        {
            await Task.Delay(CheckPeriod, Time, wake.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_ended.IsCancellationRequested || IsStalled())
            {
                return;
            }

            why = stopping.IsCancellationRequested ? "the node is stopping" : await FindReasonToCloseAsync().ConfigureAwait(false);
        }

        Close(why);
        do
        {
            await Task.Delay(Grace, Time, _ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        while (!_ended.IsCancellationRequested && HasCalls() && !IsStalled());
    }

    private bool IsStalled()
    {
        var number = _writer.CurrentWrite;
        if (number != _write.Number)
        {
            _write = (number, Time.GetTimestamp());
        }

        return number is not null && Time.GetElapsedTime(_write.Since) >= StallLimit;
    }

    private async ValueTask<string?> FindReasonToCloseAsync()
    {
        if (Time.GetElapsedTime(Volatile.Read(ref _lastFrame)) >= IdleLimit)
        {
            return $"no complete frame came for {IdleLimit.TotalSeconds:0} s";
        }

        try
        {
            // A balancer sends new calls elsewhere then, and cannot move those of an open connection.
            var caller = await _services.Node.CallAsync(_sender.NewRequest(new HttpResponseFeature()), writes: null).ConfigureAwait(false);
            return caller.NotReady is null ? null : "the node is not ready";
        }
        catch (Exception e) when (ApiError.Of(e) is { } error)
        {
            return error.Message;
        }
    }

    private void Close(string why)
    {
        _writer.Add(new() { Kind = FrameKind.Close, Detail = why });
        _writer.Flush();
    }

    private FrameCall? OnFrame(FrameHead head, in ReadOnlySequence<byte> body)
    {
        Volatile.Write(ref _lastFrame, Time.GetTimestamp());
        switch (head.Kind)
        {
            case FrameKind.Open when !_isOpen:
                _isOpen = true;
                _writer.Add(new() { Kind = FrameKind.Open });
                _writer.Flush();
                return null;
            case FrameKind.Call:
                return OnCall(head, body);
            case FrameKind.Cancel:
                lock (_gate)
                {
                    _calls.GetValueOrDefault(head.Id)?.Cancel();
                }

                return null;
            default:
                throw new MalformedDataException($"A frame of kind {(int)head.Kind} is not expected from a client.");
        }
    }

    private FrameCall? OnCall(FrameHead head, in ReadOnlySequence<byte> body)
    {
        if (head.Token.Length > 0)
        {
            _sender = _sender.WithToken(head.Token);
        }

        FrameCall? call = null;
        var refusal = new Status(StatusCode.Unimplemented, "This node does not have the method.");
        try
        {
            if (_services.Methods.Find(head.Method) is { } method)
            {
                call = new(this, head.Id, method, method.Parse(body), head.ToMetadata(), _sender) { TakesParts = head.TakesParts };
            }
        }
        catch (InvalidProtocolBufferException)
        {
            refusal = new(StatusCode.InvalidArgument, $"The request is not one of {head.Method} in sdk.proto.");
        }

        lock (_gate)
        {
            if (_calls.Count >= FrameFormat.MaxCalls)
            {
                throw new MalformedDataException($"A connection may have {FrameFormat.MaxCalls} calls whose answers are not read.");
            }

            if (!_calls.TryAdd(head.Id, call))
            {
                throw new MalformedDataException("Two calls have the same id.");
            }
        }

        if (call is null)
        {
            _writer.Add(FrameFormat.ErrorOf(head.Id, new(refusal)), held: new Refused(this, head.Id));
            _writer.Flush();
        }

        return call;
    }

    /// <summary>Makes a call, and sends exactly one answer. Never throws.</summary>
    public async Task AnswerAsync(FrameCall call)
    {
        try
        {
            var response = await call.Target.CallAsync(call.Request, call).ConfigureAwait(false);
            var bytes = response.CalculateSize();
            var isBacklogged = bytes > SmallResponseBytes && _writer.UnsentBytes >= MaxUnsentBytes && !call.Target.HasSideEffects;
            if (bytes <= FrameFormat.MaxBodyBytes && !isBacklogged)
            {
                _writer.Add(new() { Kind = FrameKind.Answer, Id = call.Id }, response, bytes, call);
            }
            else
            {
                _writer.Add(new() { Kind = FrameKind.TooLarge, Id = call.Id, MayRepeat = !call.Target.HasSideEffects }, held: call);
            }
        }
        catch (Exception e)
        {
            _writer.Add(FrameFormat.ErrorOf(call.Id, ToError(call, e)), held: call);
        }

        _writer.Flush();
    }

    /// <inheritdoc cref="IPartSender.TrySend"/>
    public bool TrySendPart(FrameHead head, IMessage part, int bytes)
    {
        if (_writer.UnsentBytes + bytes > MaxUnsentPartBytes)
        {
            return false;
        }

        // The count is only a hint, so it needs no lock.
        _writer.Add(head, part, bytes);
        _writer.Flush(expectsMore: _calls.Count > 1);
        return true;
    }

    private RpcException ToError(FrameCall call, Exception e)
    {
        if (e is RpcException known)
        {
            return known;
        }

        if (e is OperationCanceledException && call.CancellationToken.IsCancellationRequested)
        {
            return new(Status.DefaultCancelled);
        }

        LogFailed(_services.Logger, call.Method, e);
        return new(new(StatusCode.Unknown, "The node failed to answer. Its log has the reason."));
    }

    private bool HasCalls()
    {
        lock (_gate)
        {
            return _calls.Count > 0;
        }
    }

    /// <summary>Frees the place of a call whose answer is being written.</summary>
    public void Forget(ulong id)
    {
        lock (_gate)
        {
            _calls.Remove(id);
        }
    }

    private sealed class Refused(FrameSession session, ulong id) : IDisposable
    {
        public void Dispose() => session.Forget(id);
    }

    [LoggerMessage(1, LogLevel.Error, "The call {Method} failed. Report this as a bug")]
    private static partial void LogFailed(ILogger logger, string method, Exception error);
}
