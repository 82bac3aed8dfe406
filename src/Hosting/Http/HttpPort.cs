using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;

namespace Quicksilver.Hosting;

/// <summary>
/// The HTTP port of a node, which two web servers have one after the other: <see cref="StartingServer"/>, and the node's own when all that it needs is
/// there. The socket stays open in between, so no probe is refused.
/// </summary>
internal sealed class HttpPort(NodeSettings settings, TimeProvider time)
{
    private readonly Lock _gate = new();
    private Task<IConnectionListener>? _socket;
    private Turn? _turn;
    private bool _isTaken;

    /// <summary>Makes this the port of a web server.</summary>
    /// <param name="isNode">True for that of the node, which takes the port over for good; false for the one before.</param>
    public void Serve(WebApplicationBuilder server, bool isNode)
    {
        var http2 = new Http2Handover(time);
        server.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MaxRequestLineSize = Api.HttpRules.MaxRequestLineBytes;
            kestrel.Listen(settings.Listening, settings.Ports.Http, listener =>
            {
                NodeSecurity.SecureHttp(listener, settings, time);
                http2.Guard(listener);
            });
            kestrel.Listen(http2.EndPoint, listener => listener.Protocols = HttpProtocols.Http2);
        });
        server.Services.AddSingleton<IConnectionListenerFactory>(new Side(this, settings.Ports.Http, isNode));
        server.Services.AddSingleton<IConnectionListenerFactory>(http2);
    }

    /// <summary>The port as one of the two servers asks for it.</summary>
    private sealed class Side(HttpPort port, int number, bool isNode) : IConnectionListenerFactory, IConnectionListenerFactorySelector
    {
        public bool CanBind(EndPoint endpoint) => endpoint is IPEndPoint address && address.Port == number;

        public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) => port.BindAsync(endpoint, isNode, cancellationToken);
    }

    /// <summary>Begins the turn of a server and ends that of the one before. One that comes after the node's gets no connections.</summary>
    private async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, bool isNode, CancellationToken cancellationToken)
    {
        Task<IConnectionListener> socket;
        lock (_gate)
        {
            // Of both, so that neither can cancel it.
            socket = _socket ??= NewTransport().BindAsync(endpoint, CancellationToken.None).AsTask();
        }

        var next = new Turn(this, await socket.WaitAsync(cancellationToken).ConfigureAwait(false));
        Turn? over;
        lock (_gate)
        {
            over = _isTaken ? next : _turn;
            _turn = _isTaken ? _turn : next;
            _isTaken |= isNode;
        }

        over?.End();
        return next;
    }

    /// <summary>
    /// Kestrel's, from services of its own, which outlive those of the first server. One that is made by hand has other memory, and Kestrel fails to
    /// write into it before a response has started.
    /// </summary>
    private static SocketTransportFactory NewTransport()
    {
        var builder = WebApplication.CreateEmptyBuilder(new() { ApplicationName = "quicksilver", ContentRootPath = AppContext.BaseDirectory });
        builder.WebHost.UseKestrelCore();

        // Windows has a second one, for named pipes.
        return builder.Build().Services.GetServices<IConnectionListenerFactory>().OfType<SocketTransportFactory>().Single();
    }

    private bool IsLast(Turn turn)
    {
        lock (_gate)
        {
            return _turn == turn;
        }
    }

    /// <summary>The port as one server has it. Only the last one closes it.</summary>
    private sealed class Turn(HttpPort port, IConnectionListener socket) : IConnectionListener
    {
        // Not disposed: the server may still ask for a connection. It holds nothing that has to be given back.
        private readonly CancellationTokenSource _over = new();

        public EndPoint EndPoint => socket.EndPoint;

        public void End() => _over.Cancel();

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            try
            {
                return await socket.AcceptAsync(_over.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                return null;
            }
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
        {
            End();
            return port.IsLast(this) ? socket.UnbindAsync(cancellationToken) : default;
        }

        public ValueTask DisposeAsync()
        {
            End();
            return port.IsLast(this) ? socket.DisposeAsync() : default;
        }
    }
}
