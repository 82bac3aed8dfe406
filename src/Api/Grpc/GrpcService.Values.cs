using Google.Protobuf;
using Grpc.Core;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;

namespace Quicksilver.Api;

/// <content>Values that are too large for a message.</content>
internal sealed partial class GrpcService
{
    /// <summary>Bytes of a value in one response: small enough for whatever is between, and many enough that messages cost little.</summary>
    private const int MaxChunkBytes = 64 * 1024;

    public override async Task Read(V1.ReadRequest request, IServerStreamWriter<V1.ReadResponse> responseStream, ServerCallContext context)
    {
        var client = await OpenAsync(context, request.Session).ConfigureAwait(false);
        var (key, keyspace) = (request.Key.ToKey(), client.Keyspace(request.Keyspace));
        if (request.HasAt && request.Consistency != V1.Consistency.Session)
        {
            throw new BadRequestException("'at' reads without consistency.");
        }

        var entry = request.HasAt
            ? await keyspace.History.GetAsync(key, new(request.At), withLargeValue: false, context.CancellationToken).ConfigureAwait(false)
            : await keyspace.GetAsync(key, Messages.Read(request.Consistency, Deadline(context)), context.CancellationToken).ConfigureAwait(false);
        if (entry is null)
        {
            await responseStream.WriteAsync(new() { Session = SessionOf(client) }, context.CancellationToken).ConfigureAwait(false);
            return;
        }

        var value = entry.OpenRead(request.Start, request.Length == 0 ? null : request.Length);
        await using var closing = value.ConfigureAwait(false);
        var response = new V1.ReadResponse { Entry = Messages.ToHead(key, entry), Session = SessionOf(client) };
        var buffer = new byte[MaxChunkBytes];
        for (var isFirst = true; await value.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, context.CancellationToken).ConfigureAwait(false) is var count && (count > 0 || isFirst); isFirst = false)
        {
            // A copy: the message may be on its way still when the next bytes are read.
            response.Data = ByteString.CopyFrom(buffer, 0, count);
            await responseStream.WriteAsync(response, context.CancellationToken).ConfigureAwait(false);
            response = new();
        }
    }

    public override async Task<V1.CommitResponse> Write(IAsyncStreamReader<V1.WriteRequest> requestStream, ServerCallContext context)
    {
        if (!await requestStream.MoveNext(context.CancellationToken).ConfigureAwait(false) || requestStream.Current.Put is not { } put)
        {
            throw new BadRequestException("The first request must say which key to set, in 'put'.");
        }

        var client = await OpenAsync(context).ConfigureAwait(false);
        var value = new MessageStream(requestStream, put.Value);
        await using var closing = value.ConfigureAwait(false);
        var result = await client.Keyspace(put.Keyspace).PutAsync(put.Key.ToKey(), value, OptionsOf(put, context), context.CancellationToken).ConfigureAwait(false);
        return Messages.ToResponse(result, SessionOf(client));
    }

    /// <summary>The bytes of the messages that a client sends.</summary>
    private sealed class MessageStream(IAsyncStreamReader<V1.WriteRequest> messages, ByteString first) : ForwardStream
    {
        private ReadOnlyMemory<byte> _left = first.Memory;

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            while (_left.IsEmpty && await messages.MoveNext(cancellationToken).ConfigureAwait(false))
            {
                _left = messages.Current.Put is null ? messages.Current.Data.Memory : throw new BadRequestException("Only the first request can have 'put'.");
            }

            var count = Math.Min(buffer.Length, _left.Length);
            _left[..count].CopyTo(buffer);
            _left = _left[count..];
            return count;
        }
    }
}
