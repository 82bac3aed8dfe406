using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Connections;
using Quicksilver.Core;

namespace Quicksilver.Client;

/// <summary>
/// Puts TLS under the connections of Orleans. The package that Orleans has for it brings the server's assemblies, which applications do without.
/// </summary>
internal static class OrleansTls
{
    /// <summary>For connections that are made.</summary>
    /// <param name="judge">As of <see cref="PeerTransport.ForClient"/>.</param>
    public static void UsePeerTls(this IConnectionBuilder connections, PeerTransport transport, Func<PeerName, string?> judge) =>
        connections.Use(next => async context =>
        {
            string? refusal = null;
            await using var secured = new SslStream(new PipeStream(context.Transport));
            try
            {
                using var limit = new CancellationTokenSource(PeerStream.HandshakeLimit, transport.Time);
                await secured.AuthenticateAsClientAsync(transport.ForClient(judge, why => refusal = why, ToPeerConnection(context)), limit.Token).ConfigureAwait(false);
            }
            catch (AuthenticationException e)
            {
                throw new IOException($"The TLS handshake with {context.RemoteEndPoint} failed: {refusal ?? e.Message}", e);
            }

            await RunAsync(context, secured, next).ConfigureAwait(false);
        });

    /// <summary>For connections that a gateway takes, from all nodes and trusted applications.</summary>
    /// <param name="refused">Told whose connection is ended, and why.</param>
    public static void UsePeerServerTls(this IConnectionBuilder connections, PeerTransport transport, Action<EndPoint?, string> refused) =>
        connections.Use(next => async context =>
        {
            string? refusal = null;
            await using var secured = new SslStream(new PipeStream(context.Transport));
            var limit = new CancellationTokenSource(PeerStream.HandshakeLimit, transport.Time);
            try
            {
                var options = transport.ForServer(static _ => null, why => refusal = why, ToPeerConnection(context));
                var isAdmitted = options.RemoteCertificateValidationCallback!;
                options.RemoteCertificateValidationCallback = (sender, shown, chain, errors) => isAdmitted(sender, shown, chain, errors)
                    || (shown is X509Certificate2 certificate
                        && transport.Current.IsOnlyRevoked(certificate, chain?.ChainPolicy.ExtraStore ?? [], transport.Time.GetUtcNow()));
                await secured.AuthenticateAsServerAsync(options.OpenToClients(), limit.Token).ConfigureAwait(false);

                // Invariant: a refused caller never reaches Orleans. A revoked one completes the handshake only to hear why.
                if (refusal is not null)
                {
                    refused(context.RemoteEndPoint, refusal);
                    transport.RevokedCallers.OnRefused((X509Certificate2)secured.RemoteCertificate!);
                    await RevocationNotice.TellAsync(secured, limit.Token).ConfigureAwait(false);
                    return;
                }
            }
            catch (Exception e) when (e is IOException or OperationCanceledException && refusal is null && !limit.IsCancellationRequested)
            {
                // The caller has hung up, which is no refusal. A client does so when another gateway has answered first.
                return;
            }
            catch (Exception e) when (e is AuthenticationException or IOException or OperationCanceledException)
            {
                refused(context.RemoteEndPoint, refusal ?? (e is OperationCanceledException ? "it did not show a certificate in time" : e.Message));
                return;
            }
            finally
            {
                limit.Dispose();
            }

            context.Items[typeof(PeerName)] = PeerName.Of((X509Certificate2)secured.RemoteCertificate!);
            await RunAsync(context, secured, next).ConfigureAwait(false);
        });

    /// <summary>Whose certificate a connection was taken with; null for one without TLS.</summary>
    public static PeerName? CertificateOf(ConnectionContext context) => context.Items.TryGetValue(typeof(PeerName), out var name) ? (PeerName?)name : null;

    /// <summary>A connection of Orleans or Kestrel, for <see cref="PeerTransport"/> to close.</summary>
    public static PeerConnection ToPeerConnection(BaseConnectionContext context)
    {
        var closed = context.ConnectionClosed;
        return new(() => context.Abort(new("The certificate of the other side is no longer accepted.")), () => closed.IsCancellationRequested);
    }

    private static async Task RunAsync(ConnectionContext context, SslStream secured, ConnectionDelegate next)
    {
        var plain = context.Transport;
        var pipe = new SecuredPipe(secured);
        context.Transport = pipe;
        try
        {
            await next(context).ConfigureAwait(false);
        }
        finally
        {
            await pipe.Input.CompleteAsync().ConfigureAwait(false);
            await pipe.Output.CompleteAsync().ConfigureAwait(false);
            context.Transport = plain;
        }
    }

    private sealed class SecuredPipe(SslStream secured) : IDuplexPipe
    {
        /// <summary>A TLS record has at most 16 KiB.</summary>
        private const int BufferBytes = 16 << 10;

        public PipeReader Input { get; } = PipeReader.Create(secured, new(bufferSize: BufferBytes, leaveOpen: true));

        public PipeWriter Output { get; } = PipeWriter.Create(secured, new(minimumBufferSize: BufferBytes, leaveOpen: true));
    }

    private sealed class PipeStream(IDuplexPipe pipe) : DuplexStream
    {
        private readonly Stream _input = pipe.Input.AsStream(leaveOpen: true);
        private readonly Stream _output = pipe.Output.AsStream(leaveOpen: true);

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => _input.ReadAsync(buffer, cancellationToken);

        /// <summary>Sent at once: a pipe flushes each write of its stream.</summary>
        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) => _output.WriteAsync(buffer, cancellationToken);

        public override Task FlushAsync(CancellationToken cancellationToken) => _output.FlushAsync(cancellationToken);

        public override void Flush()
        {
            // Everything that is written is flushed.
        }
    }
}
