using System.Runtime.CompilerServices;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Quicksilver.Api.V1;
using Quicksilver.Model;

namespace Quicksilver.Scenarios.Tests.Table.Callers;

/// <summary>The gRPC API, with a token, by the client that is generated from its description.</summary>
internal sealed class GrpcCaller : ICaller
{
    private readonly GrpcChannel _channel;
    private readonly Api.V1.Quicksilver.QuicksilverClient _client;
    private readonly Metadata _headers;

    public GrpcCaller(NodeAddress at, Identity identity)
    {
        _channel = GrpcChannel.ForAddress($"https://127.0.0.1:{at.Http}", new() { HttpHandler = identity.OpenHandler(), DisposeHttpClient = true });
        (_client, _headers) = (new(_channel), new() { { "authorization", $"Bearer {identity.Token}" } });
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private static async Task<T> AnswerAsync<T>(Task<T> call)
    {
        try
        {
            return await call;
        }
        catch (RpcException e) when (e.StatusCode != StatusCode.Cancelled)
        {
            var code = e.Trailers.GetValue("quicksilver-error") ?? e.StatusCode.ToString();
            var outcome = Enum.Parse<WriteOutcome>(e.Trailers.GetValue("quicksilver-outcome") ?? nameof(WriteOutcome.NotAWrite));
            throw new QuicksilverException(Enum.Parse<QuicksilverErrorCode>(code), e.Status.Detail, outcome);
        }
    }

    public Task<string?> GetAsync(string keyspace, string key, CancellationToken stop) => GetAsync(keyspace, key, Consistency.Session, stop);

    public Task<string?> GetLinearizableAsync(string keyspace, string key, CancellationToken stop) =>
        GetAsync(keyspace, key, Consistency.Linearizable, stop);

    private async Task<string?> GetAsync(string keyspace, string key, Consistency consistency, CancellationToken stop)
    {
        using var call = _client.GetAsync(
            new() { Keyspace = keyspace, Keys = { Bytes(key) }, Consistency = consistency, WithoutLargeValues = true }, _headers, null, stop);
        var entry = (await AnswerAsync(call.ResponseAsync)).Entries.SingleOrDefault();
        if (entry is not { LargeValueLength: > 0 })
        {
            return entry?.Value.ToStringUtf8();
        }

        using var parts = _client.Read(new() { Keyspace = keyspace, Key = Bytes(key) }, _headers, null, stop);
        var value = "";
        while (await AnswerAsync(parts.ResponseStream.MoveNext(stop)))
        {
            value += parts.ResponseStream.Current.Data.ToStringUtf8();
        }

        return value;
    }

    public async Task<IReadOnlyDictionary<string, string>> ScanAsync(string keyspace, string prefix, CancellationToken stop)
    {
        using var call = _client.ScanAsync(new() { Keyspace = keyspace, Prefix = Bytes(prefix) }, _headers, null, stop);
        return (await AnswerAsync(call.ResponseAsync)).Entries.ToDictionary(entry => entry.Key.ToStringUtf8(), entry => entry.Value.ToStringUtf8());
    }

    public async Task<string?> WatchAsync(string keyspace, string key, Mark from, CancellationToken stop) =>
        (await WatchAsync(new() { Keyspace = keyspace, Prefix = Bytes(key), Cursor = from.Cursor.ToString() }, stop).FirstOrDefaultAsync(stop))?[key];

    public IAsyncEnumerable<IReadOnlyDictionary<string, string>> FollowAsync(string keyspace, string prefix, CancellationToken stop) =>
        WatchAsync(new() { Keyspace = keyspace, Prefix = Bytes(prefix), WithInitialState = true }, stop);

    private async IAsyncEnumerable<IReadOnlyDictionary<string, string>> WatchAsync(WatchRequest request, [EnumeratorCancellation] CancellationToken stop)
    {
        using var call = _client.Watch(request, _headers, null, stop);
        var rows = new Dictionary<string, string>();
        while (await AnswerAsync(call.ResponseStream.MoveNext(stop)))
        {
            var told = call.ResponseStream.Current;
            foreach (var change in told.Loading?.Changes ?? told.Changes?.Changes_ ?? [])
            {
                rows[change.Put.Key.ToStringUtf8()] = change.Put.Value.ToStringUtf8();
            }

            if (told.Loaded is not null || told.Changes is not null)
            {
                yield return rows;
            }
        }
    }

    public async Task<string?> HistoryAsync(string keyspace, string key, CancellationToken stop)
    {
        using var call = _client.HistoryAsync(new() { Keyspace = keyspace, Key = Bytes(key), Limit = 1 }, _headers, null, stop);
        return (await AnswerAsync(call.ResponseAsync)).Versions.SingleOrDefault()?.Entry.Value.ToStringUtf8();
    }

    public async Task PutAsync(string keyspace, string key, string value, CancellationToken stop)
    {
        using var call = _client.PutAsync(new() { Keyspace = keyspace, Key = Bytes(key), Value = Bytes(value) }, _headers, null, stop);
        await AnswerAsync(call.ResponseAsync);
    }

    public ValueTask DisposeAsync()
    {
        _channel.Dispose();
        return ValueTask.CompletedTask;
    }
}
