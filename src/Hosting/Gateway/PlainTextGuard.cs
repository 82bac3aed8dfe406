using System.Net;
using Microsoft.AspNetCore.Connections;
using Quicksilver.Core;

namespace Quicksilver.Hosting;

/// <summary>
/// Stands before the TLS of a port, and decides about connections without it by their first byte, which it does not take: they are ended with an answer
/// that says what is missing, or, while a cluster is being secured, led around the TLS.
/// </summary>
/// <param name="isAllowed">Told who has no TLS; says whether the connection may go on.</param>
/// <param name="answer">What is sent to who may not.</param>
internal sealed class PlainTextGuard(Func<EndPoint?, bool> isAllowed, byte[] answer, TimeProvider time)
{
    private readonly SilentConnections _silent = new();
    private ConnectionDelegate? _afterTls;

    /// <summary>Puts the guard before what is added, and remembers what comes behind it.</summary>
    public void Guard(IConnectionBuilder port, Action addTls)
    {
        port.Use(next => context => HandleAsync(context, next));
        addTls();
        port.Use(next => _afterTls = next);
    }

    private async Task HandleAsync(ConnectionContext context, ConnectionDelegate next)
    {
        var isTls = await _silent.LookAsync(context, IsTlsAsync).ConfigureAwait(false);
        if (isTls == true)
        {
            await next(context).ConfigureAwait(false);
        }
        else if (isTls == false && isAllowed(context.RemoteEndPoint))
        {
            await _afterTls!(context).ConfigureAwait(false);
        }
        else if (isTls == false)
        {
            await GatewayHelloMiddleware.AnswerAsync(context, answer, time).ConfigureAwait(false);
        }
    }

    /// <summary>Null where the connection said nothing.</summary>
    private async Task<bool?> IsTlsAsync(ConnectionContext context)
    {
        // Not with the end of the connection: who has sent something and closed his side is heard, too.
        using var patience = new CancellationTokenSource(PeerStream.HandshakeLimit, time);
        try
        {
            var result = await context.Transport.Input.ReadAsync(patience.Token).ConfigureAwait(false);
            bool? isTls = result.Buffer.IsEmpty ? null : result.Buffer.FirstSpan[0] == PeerStream.Handshake;

            // Examined no further than consumed: the next read returns the same bytes at once.
            context.Transport.Input.AdvanceTo(result.Buffer.Start);
            return isTls;
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            return null;
        }
    }
}
