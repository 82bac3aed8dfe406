using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Gets the next answer for a cursor in one copy of a keyspace, in the cheapest way that the node offers: from a watch in this process,
/// from a stream, or by a request. For one caller at a time.
/// </summary>
internal sealed class ChangeFeed : IDisposable
{
    private readonly WatchRequests _requests;
    private readonly QuicksilverClient _client;
    private readonly CancellationToken _cancellation;
    private readonly ILocalWatch? _local;
    private readonly StreamedRequests? _streams;
    private readonly CancellationTokenRegistration _onCancelled;

    public ChangeFeed(WatchRequests requests, WatchCursor start, CancellationToken cancellation)
    {
        (_requests, _client, _cancellation) = (requests, requests.Client, cancellation);
        if (_client.Connection is { Node: ILocalWatches node } connection)
        {
            var requirement = _client.SessionState.Require(ReadOptions.Session) with { Cluster = start.Cluster };
            var request = requests.NewRequest(requirement, null, WatchRequests.MaxWait, _client.Requests.Begin());
            _local = node.Open(start.Keyspace, request, connection.Lost, cancellation);
        }

        // A stream joins and cuts the changes of its answers, but not their authors.
        _streams = _client.IsRemote && !requests.WithAuthors ? new(_client.Requests.Time) : null;
        _onCancelled = _streams is null ? default : cancellation.UnsafeRegister(_ => _streams.Dispose(), null);
    }

    /// <summary>Returns Ok or a final refusal.</summary>
    /// <param name="wait">How long the node may wait for a change.</param>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<WatchAnswer> NextAsync(WatchCursor cursor, TimeSpan wait)
    {
        WatchAnswer? answer = null;
        var waits = wait == WatchRequests.MaxWait && !_client.Requests.IsClosed;
        while (waits && _local?.TryAnswer(cursor.Position, out answer) == false)
        {
            await _local.WaitAsync().ConfigureAwait(false);
        }

        // Changes from a stream need no deadline and no retry. The request below gets its end, whatever the cause.
        if (waits && _requests.TwoNodes?.HasSecond != true && !_cancellation.IsCancellationRequested
            && _streams?.FindOnly(_client.Connection?.Node, cursor.Position) is { } stream)
        {
            using var waiting = _client.Requests.Pair?.BeginWait(isWatch: true);
            while (!stream.TryTakeChanges(cursor.Position.Revision, out answer, out var arrived))
            {
                await arrived.ConfigureAwait(false);
            }
        }

        if (answer is null)
        {
            return await _requests.AskAsync(cursor.Keyspace, cursor.Cluster, cursor.Position, wait, waits ? _streams : null, _cancellation)
                .ConfigureAwait(false);
        }

        _client.SessionState.Learn(answer.Context, answer.To);
        return answer;
    }

    public void Dispose()
    {
        _onCancelled.Dispose();
        _streams?.Dispose();
        _local?.Dispose();
    }
}
