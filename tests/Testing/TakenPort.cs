using System.Net;
using System.Net.Sockets;

namespace Quicksilver.Testing;

/// <summary>A port on which no node can listen, and which closes every connection. It stands for an address that a machine has lost.</summary>
public sealed class TakenPort : IDisposable
{
    private readonly TcpListener _listener;

    public TakenPort(IPEndPoint endpoint)
    {
        _listener = new(endpoint);
        _listener.Start();
        _ = CloseAllAsync();
    }

    private async Task CloseAllAsync()
    {
        try
        {
            while (true)
            {
                (await _listener.AcceptSocketAsync()).Dispose();
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException or InvalidOperationException)
        {
            // The port was given back.
        }
    }

    public void Dispose() => _listener.Dispose();
}
