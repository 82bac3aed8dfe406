using System.Net.Sockets;

namespace Quicksilver.Operator;

/// <summary>Is open while the status is ready. It is the pod's readiness probe, so <c>helm upgrade --wait</c> waits for that.</summary>
internal sealed class ReadyPort : IDisposable
{
    private const int Port = 8081;

    private TcpListener? _listener;

    public void Set(bool isOpen)
    {
        if (!isOpen)
        {
            Dispose();
            return;
        }

        _listener ??= TcpListener.Create(Port);
        _listener.Start();

        // The kernel has answered these probes. Its queue has space for all of the longest round.
        while (_listener.Pending())
        {
            _listener.AcceptSocket().Dispose();
        }
    }

    public void Dispose()
    {
        _listener?.Dispose();
        _listener = null;
    }
}
