using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Orleans.Configuration;
using Quicksilver.Core;

namespace Quicksilver.Hosting;

/// <summary>
/// Answers <see cref="GatewayHello"/> on the gateway port. It looks at the first bytes of a connection without taking them, so
/// everything else reaches Orleans untouched.
/// </summary>
/// <param name="answer">The hello, encoded.</param>
internal sealed class GatewayHelloMiddleware(byte[] answer, SilentConnections silent, TimeProvider time)
{
    /// <summary>How long a first byte, half a request, or a client that does not close, is waited for.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>Answers or hands on a connection; returns when it is to be closed.</summary>
    public async Task HandleAsync(ConnectionContext context, ConnectionDelegate next)
    {
        var isHello = await silent.LookAsync(context, IsHelloAsync).ConfigureAwait(false);
        if (isHello == true)
        {
            await AnswerAsync(context, answer, time).ConfigureAwait(false);
        }
        else if (isHello == false)
        {
            await next(context).ConfigureAwait(false);
        }
    }

    /// <summary>Null where the connection said nothing, or half of it, and nothing more is to be expected.</summary>
    private async Task<bool?> IsHelloAsync(ConnectionContext context)
    {
        using var patience = new CancellationTokenSource(Patience, time);
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(patience.Token, context.ConnectionClosed);
        try
        {
            return await IsHelloAsync(context.Transport.Input, bound.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    private static async Task<bool> IsHelloAsync(PipeReader input, CancellationToken enough)
    {
        while (true)
        {
            var result = await input.ReadAsync(enough).ConfigureAwait(false);
            var buffer = result.Buffer;
            var matches = Matches(buffer);
            if (matches && buffer.Length >= GatewayHello.Request.Length)
            {
                input.AdvanceTo(buffer.GetPosition(GatewayHello.Request.Length));
                return true;
            }

            if (!matches || result.IsCompleted || result.IsCanceled)
            {
                // Examined no further than consumed: the next read returns the same bytes at once.
                input.AdvanceTo(buffer.Start);
                return false;
            }

            input.AdvanceTo(buffer.Start, buffer.End);
        }
    }

    /// <summary>True where what has arrived so far could be, or begin with, a request.</summary>
    private static bool Matches(ReadOnlySequence<byte> buffer)
    {
        Span<byte> start = stackalloc byte[GatewayHello.Request.Length];
        var length = (int)Math.Min(buffer.Length, start.Length);
        buffer.Slice(0, length).CopyTo(start);
        return start[..length].SequenceEqual(GatewayHello.Request[..length]);
    }

    /// <summary>
    /// Orleans' listener closes without lingering, which may throw away an answer that is still on its way: so the client closes
    /// first, within limits.
    /// </summary>
    internal static async Task AnswerAsync(ConnectionContext context, byte[] answer, TimeProvider time)
    {
        using var patience = new CancellationTokenSource(Patience, time);
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(patience.Token, context.ConnectionClosed);
        try
        {
            await context.Transport.Output.WriteAsync(answer, bound.Token).ConfigureAwait(false);
            while (true)
            {
                var result = await context.Transport.Input.ReadAsync(bound.Token).ConfigureAwait(false);
                context.Transport.Input.AdvanceTo(result.Buffer.End);
                if (result.IsCompleted || result.IsCanceled)
                {
                    return;
                }
            }
        }
        catch (Exception e) when (e is OperationCanceledException or ConnectionResetException or ConnectionAbortedException or IOException)
        {
            // The client is gone, or does not close: the connection ends either way.
        }
    }
}

/// <summary>Puts <see cref="GatewayHelloMiddleware"/> in front of a silo's gateway.</summary>
internal static class GatewayHelloExtensions
{
    public static ISiloBuilder UseGatewayHello(this ISiloBuilder silo, GatewayHello hello, TimeProvider time)
    {
        var middleware = new GatewayHelloMiddleware(hello.Encode(), new(), time);
        return silo.Configure<SiloConnectionOptions>(
            o => o.ConfigureGatewayInboundConnection(connection => connection.Use(next => context => middleware.HandleAsync(context, next))));
    }
}
