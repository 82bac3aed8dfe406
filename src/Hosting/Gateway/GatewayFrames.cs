using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Orleans.Runtime;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Session;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Model;
using Reader = Orleans.Serialization.Buffers.Reader;

namespace Quicksilver.Hosting;

/// <summary>
/// Binds the calls of a gateway connection to its certificate. Orleans believes the sender that a message names, and routes and
/// deserializes it before any filter. So each frame is checked before Orleans reads it, and a bad one ends the connection.
/// See docs/internals/design/certificate-rights.md.
/// </summary>
internal sealed partial class GatewayFrames(
    GatewayCallers callers, CertificateRights rights, ILocalSiloDetails silo, SerializerSessionPool sessions, TimeProvider time,
    ILogger<GatewayFrames> logger)
{
    private const int MaxPreambleBytes = 1024;

    /// <summary>It is internal to Orleans. Its own codec reads it, so that both see the same client.</summary>
    private static Type PreambleType => OrleansInternals.ClientOfPreamble!.DeclaringType!;

    private readonly OncePerMinute _told = new(time);

    public async Task HandleAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var (transport, certificate) = (connection.Transport, OrleansTls.CertificateOf(connection));
        void Refuse(string why)
        {
            if (_told.IsNew($"{certificate} {why}"))
            {
                LogClosed(certificate?.ToString() ?? "a client without a certificate", why);
            }
        }

        if (await ReadPreambleAsync(transport.Input).ConfigureAwait(false) is not var (client, length))
        {
            return;
        }

        if (client.IsDefault || !callers.TryAdd(client, certificate))
        {
            Refuse(client.IsDefault ? "it does not begin as an Orleans client does" : "it names the id of another client");
            return;
        }

        try
        {
            var check = new FrameCheck(client, silo, () => FindLimited(certificate) is not null)
            {
                RefusesObjects = () => FindLimited(certificate) is { } who
                    && rights.ApplyMode(who, new Refusal("send objects in the RequestContext of Orleans")) is Refusal,
            };
            connection.Transport = new Pipes(new CheckedReader(transport.Input, length, check, Refuse), transport.Output);
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            connection.Transport = transport;
            callers.Remove(client);
        }
    }

    private LimitedCaller? FindLimited(PeerName? certificate) =>
        certificate is null ? null : rights.IdentifyByKnownRights(certificate) as LimitedCaller;

    /// <summary>Leaves the bytes for Orleans. Null if the connection ends or is silent before the preamble is whole.</summary>
    private async Task<(GrainId Client, long Length)?> ReadPreambleAsync(PipeReader input)
    {
        using var patience = new CancellationTokenSource(GatewayHelloMiddleware.Patience, time);
        try
        {
            while (await input.ReadAsync(patience.Token).ConfigureAwait(false) is { IsCompleted: false, Buffer: var bytes })
            {
                var length = bytes.Length < sizeof(int) ? MaxPreambleBytes : BinaryPrimitives.ReadUInt32LittleEndian(bytes.Slice(0, sizeof(int)).ToArray());
                if (length > MaxPreambleBytes || bytes.Length >= sizeof(int) + length)
                {
                    var client = length > MaxPreambleBytes ? default : ClientOf(bytes.Slice(sizeof(int), length).ToArray());
                    input.AdvanceTo(bytes.Start);
                    return (client, sizeof(int) + length);
                }

                input.AdvanceTo(bytes.Start, bytes.End);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            // The client is gone.
        }

        return null;
    }

    /// <summary>The default unless the id is one that Orleans makes for an external client, with the right hashes.</summary>
    private GrainId ClientOf(byte[] preamble)
    {
        try
        {
            using var session = sessions.GetSession();
            var reader = Reader.Create(preamble, session);
            var read = PlainFields.AreAll(new(preamble)) ? sessions.CodecProvider.GetCodec(PreambleType).ReadValue(ref reader, reader.ReadFieldHeader()) : null;
            var named = (GrainId?)OrleansInternals.ClientOfPreamble!.GetValue(read) ?? default;
            var client = GrainId.Create("sys.client", Guid.ParseExact(named.Key.ToString(), "N").ToString("N"));
            return client == named && client.GetHashCode() == named.GetHashCode() ? client : default;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return default;
        }
    }

    [LoggerMessage(1, LogLevel.Warning, "Closed a gateway connection of {Caller}: {Why}. If that caller is yours, let it call only Quicksilver's grains")]
    private partial void LogClosed(string caller, string why);

    private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    /// <summary>Invariant: each whole frame in a buffer that it returns was checked. Orleans reads only whole frames.</summary>
    /// <param name="passed">Bytes from the start of the buffer that need no check, or have had it.</param>
    private sealed class CheckedReader(PipeReader input, long passed, FrameCheck check, Action<string> refuse) : PipeReader
    {
        private ReadOnlySequence<byte> _buffer;

        public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
        {
            var result = await input.ReadAsync(cancellationToken).ConfigureAwait(false);
            _buffer = result.Buffer;
            while (passed < _buffer.Length)
            {
                if (check.ProblemOfNext(_buffer.Slice(passed), out var length) is { } problem)
                {
                    refuse(problem);
                    _buffer = _buffer.Slice(0, 0);
                    return new(_buffer, isCanceled: false, isCompleted: true);
                }

                if (length == 0)
                {
                    break;
                }

                passed += length;
            }

            return result;
        }

        public override bool TryRead(out ReadResult result) => throw new NotSupportedException();

        public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
        {
            passed -= _buffer.Slice(0, consumed).Length;
            input.AdvanceTo(consumed, examined);
        }

        public override void CancelPendingRead() => input.CancelPendingRead();

        public override void Complete(Exception? exception = null) => input.Complete(exception);

        public override ValueTask CompleteAsync(Exception? exception = null) => input.CompleteAsync(exception);
    }
}
