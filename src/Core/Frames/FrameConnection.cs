using System.Buffers;
using System.IO.Pipelines;
using Google.Protobuf;
using Grpc.Core;
using Quicksilver.Client;

namespace Quicksilver.Core.Protocol;

/// <summary>
/// The client's side of one upgraded connection. A call ends as it would over gRPC: with its response or an
/// <see cref="RpcException"/>. Nothing is ever sent twice, so the callers judge the outcome of a write as before. Safe for
/// concurrent use.
/// </summary>
internal sealed class FrameConnection : IDisposable
{
    /// <summary>Deadlines are checked together, and not by a timer for each call.</summary>
    private static readonly TimeSpan SweepPeriod = TimeSpan.FromSeconds(1);

    /// <summary>
    /// For the answer to a cancelled call. A connection that is closing or full has no heartbeats that would show that it is
    /// silent.
    /// </summary>
    private static readonly TimeSpan SilenceLimit = TimeSpan.FromSeconds(30);

    private readonly Stream _stream;
    private readonly Func<string> _token;
    private readonly TimeProvider _time;
    private readonly FrameWriter _writer;
    private readonly CancellationTokenSource _ended = new();
    private readonly TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private readonly Lock _gate = new();

    // A cancelled call stays until the node has answered it: both sides then agree on how many there are.
    private readonly Dictionary<ulong, IPendingCall> _calls = [];
    private ulong _lastId;
    private long _lastPartAt;
    private string? _sentToken;

    // The head of the last call. It can be used again once the node has answered that call, because it has then been written.
    private FrameHead? _lastHead;

    // Why no new calls start; null while they do.
    private string? _closing;

    /// <param name="stream">Is disposed with this.</param>
    /// <param name="token">Returns the same instance until the token is renewed.</param>
    public FrameConnection(Stream stream, Func<string> token, TimeProvider time)
    {
        (_stream, _token, _time) = (stream, token, time);
        _writer = new(stream, e => End(e.Message));
    }

    /// <summary>Completes when the node has answered the first frame.</summary>
    public Task Opened => _opened.Task;

    /// <summary>Null before the first part.</summary>
    public TimeSpan? SinceLastPart => Volatile.Read(ref _lastPartAt) is not 0 and var at ? _time.GetElapsedTime(at) : null;

    /// <summary>Reads until the connection ends, fails the calls that are left, and returns why it ended.</summary>
    public async Task<string> RunAsync(CancellationToken stop)
    {
        using var sweep = _time.CreateTimer(_ => Sweep(), null, SweepPeriod, SweepPeriod);
        using var stopping = stop.UnsafeRegister(_ => End("the client closed it"), null);
        _writer.Add(new() { Kind = FrameKind.Open });
        _writer.Flush();
        try
        {
            var input = PipeReader.Create(_stream, new(bufferSize: 32 * 1024, leaveOpen: true));
            await FrameReader.RunAsync(input, OnFrame, _ended.Token).ConfigureAwait(false);
            End("the other side closed it");
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            End(e.Message);
        }

        lock (_gate)
        {
            foreach (var call in _calls.Values)
            {
                call.Fail(new(new(StatusCode.Unavailable, $"The connection ended before the answer: {_closing}")));
            }

            _calls.Clear();
            return _closing!;
        }
    }

    /// <summary>
    /// Starts a call. Returns null, and has sent nothing, if the request is too large or the connection is full or closing.
    /// </summary>
    public Task<TResponse>? TryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, TRequest request, in CallOptions options, IPartReceiver? parts = null)
        where TResponse : class
    {
        var message = (IMessage)request!;
        var bytes = message.CalculateSize();
        if (bytes > FrameFormat.MaxRequestBytes || options.CancellationToken.IsCancellationRequested)
        {
            return null;
        }

        var limit = options.Deadline - _time.GetUtcNow().UtcDateTime;
        var call = new PendingCall<TResponse>(method.ResponseMarshaller, _time.GetTimestamp(), limit) { Parts = parts };
        var token = _token();
        ulong id;
        lock (_gate)
        {
            var head = _lastHead = _lastHead is { } last && !_calls.ContainsKey(last.Id) && _closing is null ? last : new() { Kind = FrameKind.Call };
            head.Method = method.Name;
            head.TakesParts = parts is not null;
            head.Fields.Clear();
            head.AddFields(options.Headers);
            head.Id = id = ++_lastId;
            head.Token = ReferenceEquals(token, _sentToken) ? "" : token;
            if (_closing is not null || _calls.Count >= FrameFormat.MaxCalls || head.CalculateSize() > FrameFormat.MaxHeadBytes)
            {
                return null;
            }

            // Under the lock, so that the frame with a new token goes before those that rely on it.
            _sentToken = token;
            _calls.Add(head.Id, call);
            _writer.Add(head, message, bytes);
        }

        _writer.Flush();
        return options.CancellationToken.CanBeCanceled ? WaitAsync(call.Task, id, options.CancellationToken) : call.Task;
    }

    private async Task<T> WaitAsync<T>(Task<T> call, ulong id, CancellationToken cancellation)
    {
        try
        {
            return await call.WaitAsync(cancellation).ConfigureAwait(false);
        }
        catch (OperationCanceledException e)
        {
            call.ObserveException();
            _writer.Add(new() { Kind = FrameKind.Cancel, Id = id });
            _writer.Flush();
            throw new RpcException(new(StatusCode.Cancelled, "The call was cancelled.", e));
        }
    }

    private void Sweep()
    {
        lock (_gate)
        {
            foreach (var (id, call) in _calls)
            {
                if (call.TryExpire(_time))
                {
                    _writer.Add(new() { Kind = FrameKind.Cancel, Id = id });
                }
                else if (call.Overdue(_time) >= SilenceLimit)
                {
                    End("the node does not answer");
                }
            }
        }

        _writer.Flush();
    }

    private IThreadPoolWorkItem? OnFrame(FrameHead head, in ReadOnlySequence<byte> body)
    {
        switch (head.Kind)
        {
            case FrameKind.Open:
                _opened.TrySetResult();
                return null;
            case FrameKind.Answer or FrameKind.TooLarge or FrameKind.Error:
                return OnAnswer(head, body);
            case FrameKind.Part:
                Volatile.Write(ref _lastPartAt, _time.GetTimestamp());
                return FindCall(head.Id).AcceptPart(body);
            case FrameKind.Close:
                lock (_gate)
                {
                    _closing ??= head.Detail;
                }

                EndIfDrained();
                return null;
            default:
                throw new MalformedDataException($"The node sent a frame of the unknown kind {(int)head.Kind}.");
        }
    }

    private IPendingCall FindCall(ulong id)
    {
        lock (_gate)
        {
            return _calls.GetValueOrDefault(id) ?? throw new MalformedDataException("The node answered a call that was not made.");
        }
    }

    private IPendingCall OnAnswer(FrameHead head, in ReadOnlySequence<byte> body)
    {
        var call = FindCall(head.Id);

        // Before the call is removed: if its answer cannot be parsed, it fails with the connection.
        if (head.Kind == FrameKind.Error)
        {
            call.Refuse(head.ToException());
        }
        else if (head.Kind == FrameKind.TooLarge)
        {
            call.Refuse(new ResponseTooLargeException(head.MayRepeat));
        }
        else
        {
            call.Accept(body);
        }

        lock (_gate)
        {
            _calls.Remove(head.Id);
        }

        EndIfDrained();
        return call;
    }

    private void EndIfDrained()
    {
        // Without the lock, because each answer comes here: once the connection is closing, only the reading loop changes the calls.
        if (Volatile.Read(ref _closing) is { } why && _calls.Count == 0)
        {
            End(why);
        }
    }

    private void End(string why)
    {
        lock (_gate)
        {
            _closing ??= why;
        }

        _ = _ended.CancelAsync();
    }

    /// <summary>After <see cref="RunAsync"/>. The token source is kept: a write that fails late still cancels it.</summary>
    public void Dispose() => _stream.Dispose();
}
