using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Quicksilver.Core;

/// <summary>Makes the stream of a connection between peers: TLS where there are certificates, else what the socket gives.</summary>
internal static class PeerStream
{
    /// <summary>How long a peer may take to show who it is.</summary>
    public static readonly TimeSpan HandshakeLimit = TimeSpan.FromSeconds(5);

    /// <summary>First byte of a TLS handshake. None of the protocols below begins with it.</summary>
    public const byte Handshake = 22;

    /// <summary>What a gateway with TLS answers to who speaks without it.</summary>
    public static ReadOnlySpan<byte> Closed => "QSCLOSED"u8;

    /// <summary>The side that connected. Throws <see cref="IOException"/> where the other one is refused, or refuses.</summary>
    /// <param name="judge">As of <see cref="PeerTransport.ForClient"/>.</param>
    public static async ValueTask<Stream> ConnectAsync(Socket socket, PeerTransport? transport, Func<PeerName, string?> judge, CancellationToken stop)
    {
        var plain = new NetworkStream(socket);
        if (transport is null)
        {
            return plain;
        }

        string? refusal = null;
        var endpoint = socket.RemoteEndPoint;
        var secured = new SslStream(plain);
        try
        {
            await secured.AuthenticateAsClientAsync(transport.ForClient(judge, problem => refusal = problem, PeerConnection.Of(socket)), stop).ConfigureAwait(false);
            return secured;
        }
        catch (Exception e)
        {
            await secured.DisposeAsync().ConfigureAwait(false);
            throw e switch
            {
                OperationCanceledException => e,
                _ when refusal is not null => new PeerRefusedException($"The TLS handshake with {endpoint} failed: {refusal}", e),
                _ => new NoTlsException($"The TLS handshake with {endpoint} failed: {e.Message}", e),
            };
        }
    }

    /// <summary>The side that was connected to. Null where the other one is refused, which <paramref name="refused"/> is told.</summary>
    public static ValueTask<Stream?> AcceptAsync(
        Socket socket, PeerTransport? transport, Func<PeerName, string?> judge, Action<string> refused, CancellationToken stop) =>
        AcceptAsync(socket, transport, judge, refused, isForClients: false, stop);

    /// <param name="isForClients">See <see cref="Tls.OpenToClients"/>.</param>
    public static async ValueTask<Stream?> AcceptAsync(
        Socket socket, PeerTransport? transport, Func<PeerName, string?> judge, Action<string> refused, bool isForClients, CancellationToken stop)
    {
        var plain = new NetworkStream(socket);
        if (transport is null)
        {
            return plain;
        }

        string? refusal = null;
        var secured = new SslStream(plain);
        try
        {
            var first = new byte[1];
            if (await socket.ReceiveAsync(first, SocketFlags.Peek, stop).ConfigureAwait(false) == 0)
            {
                // A probe of a port.
                await secured.DisposeAsync().ConfigureAwait(false);
                return null;
            }

            if (first[0] == Handshake)
            {
                var options = transport.ForServer(judge, problem => refusal = problem, PeerConnection.Of(socket));
                await secured.AuthenticateAsServerAsync(isForClients ? options.OpenToClients() : options, stop).ConfigureAwait(false);
                return secured;
            }

            if (transport.AllowsPlain)
            {
                return plain;
            }

            refusal = "it does not use TLS";
        }
        catch (Exception e) when (e is AuthenticationException or IOException or SocketException or OperationCanceledException)
        {
            refusal ??= e is OperationCanceledException ? "it did not show a certificate in time" : e.Message;
        }

        // With a reset: the other side may have finished the handshake, and must not take the end of the connection for an answer.
        socket.LingerState = new(enable: true, 0);
        await secured.DisposeAsync().ConfigureAwait(false);
        refused(refusal);
        return null;
    }
}

/// <summary>The other side is nobody that this one speaks to.</summary>
internal sealed class PeerRefusedException(string message, Exception inner) : IOException(message, inner);

/// <summary>The other side did not finish a TLS handshake, and showed nobody who could be refused: it may not know TLS.</summary>
internal sealed class NoTlsException(string message, Exception inner) : IOException(message, inner);
