using System.Net;
using System.Net.Sockets;

namespace Quicksilver.Core.Tests;

/// <summary>Goal: a failed connection throws the exception that callers handle. Method: a listener on loopback.</summary>
public sealed class NodeHttpTests
{
    [Fact]
    public async Task A_connection_that_is_reset_at_once_is_a_failed_request()
    {
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        var node = new Uri($"http://{server.LocalEndpoint}");
        using var http = new NodeHttp().Open(node, FixedToken.None, handler => handler.ConnectCallback = async (_, stop) =>
        {
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(server.LocalEndpoint, stop);
            var stream = new NetworkStream(socket, ownsSocket: true);
            using (var accepted = await server.AcceptSocketAsync(stop))
            {
                accepted.LingerState = new(true, 0);
            }

            // The reset must arrive before the runtime first uses the connection.
            socket.Poll(Timeout.InfiniteTimeSpan, SelectMode.SelectRead);
            return stream;
        });

        await Assert.ThrowsAsync<HttpRequestException>(() => http.GetAsync(node, TestContext.Current.CancellationToken));
    }
}
