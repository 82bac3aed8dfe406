using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Core;

/// <summary>A connection that can be closed if the certificate of its other side loses its trust.</summary>
/// <param name="Close">Does not throw or block, also if the connection has ended.</param>
internal sealed record PeerConnection(Action Close, Func<bool> IsClosed)
{
    /// <summary>Shuts the socket down, so that its owner sees the end of the connection and disposes it.</summary>
    public static PeerConnection Of(Socket socket) => new(
        () =>
        {
            try
            {
                socket.Shutdown(SocketShutdown.Both);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // Closed already.
            }
        },
        () => socket.SafeHandle.IsClosed);
}

/// <summary>The open connections of one <see cref="PeerTransport"/>, with what their other sides showed. Safe for concurrent use.</summary>
internal sealed class PeerConnections
{
    private readonly ConcurrentDictionary<PeerConnection, Shown> _open = new();

    /// <param name="Chain">The certificate, then those that came with it. Copies: the originals belong to the handshake.</param>
    private sealed record Shown(string Thumbprint, byte[][] Chain, PeerName? Name);

    public void Add(PeerConnection connection, X509Certificate2 certificate, X509Certificate2Collection between) =>
        _open[connection] = new(
            certificate.GetCertHashString(System.Security.Cryptography.HashAlgorithmName.SHA256),
            [certificate.RawData, .. between.Select(other => other.RawData)], PeerName.Of(certificate));

    public bool HasApplication(string name) => _open.Any(open => open.Value.Name is { IsNode: false } peer && peer.Name.Value == name);

    /// <summary>Closes those of the connections that are still open.</summary>
    public void Close(IEnumerable<PeerConnection> connections)
    {
        foreach (var connection in connections.Where(connection => _open.TryRemove(connection, out _)))
        {
            connection.Close();
        }
    }

    public List<PeerConnection> ToList() => [.. _open.Keys];

    public void Remove(PeerConnection connection) => _open.TryRemove(connection, out _);

    public void RemoveClosed()
    {
        foreach (var (connection, _) in _open.Where(open => open.Key.IsClosed()))
        {
            Remove(connection);
        }
    }

    /// <summary>Closes the connections whose certificate has a problem. Each certificate is checked once.</summary>
    /// <param name="closed">Gets the owner, the problem and the number of connections.</param>
    public void Close(Func<X509Certificate2, X509Certificate2Collection, string?> problemOf, Action<PeerName?, string, int>? closed)
    {
        RemoveClosed();
        foreach (var same in _open.GroupBy(open => open.Value.Thumbprint))
        {
            X509Certificate2Collection chain = [.. same.First().Value.Chain.Select(bytes => X509CertificateLoader.LoadCertificate(bytes))];
            if (problemOf(chain[0], chain) is { } problem)
            {
                foreach (var (connection, _) in same)
                {
                    Remove(connection);
                    connection.Close();
                }

                closed?.Invoke(PeerName.Of(chain[0]), problem, same.Count());
            }

            foreach (var certificate in chain)
            {
                certificate.Dispose();
            }
        }
    }
}
