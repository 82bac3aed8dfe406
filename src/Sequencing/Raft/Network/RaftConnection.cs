using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;

namespace Quicksilver.Sequencing;

/// <summary>A connection between two members.</summary>
internal sealed class RaftConnection : ConnectionContext, IDuplexPipe, IDisposable
{
    private const int BufferBytes = 64 * 1024;

    private readonly Socket _socket;
    private readonly RequestWatch _watch;
    private readonly CancellationTokenSource _closed = new();
    private readonly Action<RaftConnection> _onDisposed;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _disposed;

    /// <param name="bytes">What is sent and received over the socket: TLS, or plain.</param>
    /// <param name="greeted">As <see cref="RaftStream"/> has it.</param>
    /// <param name="onDisposed">Called once.</param>
    public RaftConnection(
        Socket socket, Stream bytes, RaftPatience patience, TimeSpan roundTrip, TimeProvider time, Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?>? greeted, Action<RaftConnection> onDisposed)
    {
        _socket = socket;
        _onDisposed = onDisposed;
        _watch = new(socket, patience, roundTrip, time, Abort);
        ConnectionClosed = _closed.Token;
        LocalEndPoint = socket.LocalEndPoint;
        RemoteEndPoint = socket.RemoteEndPoint;
        var stream = new RaftStream(bytes, _watch, greeted);
        Input = PipeReader.Create(stream, new(bufferSize: BufferBytes, leaveOpen: true));
        Output = PipeWriter.Create(stream, new(minimumBufferSize: BufferBytes, leaveOpen: true));
    }

    public PipeReader Input { get; }

    public PipeWriter Output { get; }

    public TimeSpan RoundTrip => _watch.RoundTrip;

    /// <summary>Completes when no request is answered on it any more.</summary>
    public Task Ended => _ended.Task;

    public override IDuplexPipe Transport
    {
        get => this;
        set => throw new NotSupportedException();
    }

    public override string ConnectionId { get; set; } = "";

    public override IFeatureCollection Features { get; } = new FeatureCollection();

    public override IDictionary<object, object?> Items { get; set; } = new Dictionary<object, object?>();

    public override void Abort(ConnectionAbortedException abortReason) => Abort();

    /// <summary>By a reset: what is on its way would keep the other member busy, and nobody reads its answer.</summary>
    public override void Abort()
    {
        if (Volatile.Read(ref _disposed) == 0)
        {
            try
            {
                _socket.LingerState = new(true, 0);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // Gone already.
            }

            Dispose();
        }
    }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _disposed, 1) == 0)
        {
            _watch.Dispose();

            // In this order: a request in progress ends as cancelled, and not as failed.
            _closed.Cancel();
            _socket.Dispose();
            _onDisposed(this);
        }
    }

    /// <summary>Called when its server is done with it.</summary>
    public override ValueTask DisposeAsync()
    {
        Dispose();
        _ended.TrySetResult();
        return base.DisposeAsync();
    }
}
