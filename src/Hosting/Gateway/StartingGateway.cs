using System.Net;
using System.Net.Sockets;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Sequencing;

namespace Quicksilver.Hosting;

/// <summary>
/// Answers on the gateway port until the silo takes it over: that the node is starting, and what it waits for. Otherwise a member that waits for its repair would
/// look to <c>qs status</c> like one that is not running.
/// </summary>
internal sealed class StartingGateway : IDisposable
{
    /// <summary>Connections at a time. Those beyond wait in the backlog.</summary>
    private const int MaxConnections = 256;

    private readonly Socket _listener;
    private readonly PeerTransport? _transport;
    private readonly Func<string> _step;
    private readonly TimeProvider _time;

    private StartingGateway(Socket listener, PeerTransport? transport, Func<string> step, TimeProvider time) =>
        (_listener, _transport, _step, _time) = (listener, transport, step, time);

    /// <summary>Null if the port cannot be opened: the silo reports that.</summary>
    public static StartingGateway? TryOpen(NodeSettings settings, Func<string> step, TimeProvider time)
    {
        var endpoint = new IPEndPoint(settings.Listening, settings.Ports.Gateway);
        var listener = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            RaftNetwork.AcceptBoth(listener, endpoint);
            listener.Bind(endpoint);
            listener.Listen();
        }
        catch (SocketException)
        {
            listener.Dispose();
            return null;
        }

        var gateway = new StartingGateway(listener, settings.Transport, step, time);
        _ = gateway.AcceptAsync();
        return gateway;
    }

    private async Task AcceptAsync()
    {
        var open = new List<Task>();
        try
        {
            while (true)
            {
                open.RemoveAll(connection => connection.IsCompleted);
                if (open.Count >= MaxConnections)
                {
                    await Task.WhenAny(open);
                }

                open.Add(AnswerAsync(await _listener.AcceptAsync()));
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // Closed. Without a listener, callers are refused, as they are before it was opened.
            _listener.Dispose();
        }
    }

    /// <summary>The client closes, also after the port was handed over: it would take a connection that is closed without an answer for a wrong port.</summary>
    private async Task AnswerAsync(Socket socket)
    {
        using var limit = new CancellationTokenSource(GatewayHelloMiddleware.Patience, _time);
        try
        {
            await using var stream = await PeerStream.AcceptAsync(socket, _transport, static _ => null, static _ => { }, isForClients: true, limit.Token);
            var request = new byte[GatewayStarting.Request.Length];
            await (stream?.ReadExactlyAsync(request, limit.Token) ?? ValueTask.CompletedTask);
            if (stream is not null && GatewayStarting.Request.SequenceEqual(request))
            {
                await stream.WriteAsync(GatewayStarting.Encode(_step()), limit.Token);
                await stream.CopyToAsync(Stream.Null, limit.Token);
            }
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The client is gone, or has given up.
        }
        finally
        {
            socket.Dispose();
        }
    }

    /// <summary>The port is free on return.</summary>
    public void Dispose() => _listener.Dispose();
}
