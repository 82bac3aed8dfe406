using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;

namespace Quicksilver.Core;

/// <summary>
/// Free TCP ports on loopback that no other lease gets, in any process, also while the node is stopped. The lock is the UDP port of the same number,
/// which the system releases however the process ends.
/// </summary>
internal sealed class PortLease : IDisposable
{
    /// <summary>Below the ports that systems give to outgoing connections, and between those of the development cluster.</summary>
    private const int First = 30_100;

    private const int Count = 1_900;

    private readonly List<Socket> _locks = [];

    /// <summary>Throws <see cref="InvalidOperationException"/> if none is free.</summary>
    public int Take()
    {
        // At random: a client that an earlier test left running must not find the next server.
        var offset = RandomNumberGenerator.GetInt32(Count);
        for (var i = 0; i < Count; i++)
        {
            var endpoint = new IPEndPoint(IPAddress.Loopback, First + ((offset + i) % Count));
            var held = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
            try
            {
                held.Bind(endpoint);
                using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                probe.Bind(endpoint);
                probe.Listen(1);
                _locks.Add(held);
                return endpoint.Port;
            }
            catch (SocketException)
            {
                held.Dispose();
            }
        }

        throw new InvalidOperationException($"No port from {First} to {First + Count - 1} is free on 127.0.0.1. Dispose of the servers that are no longer used.");
    }

    public void Dispose()
    {
        _locks.ForEach(held => held.Dispose());
        _locks.Clear();
    }
}
