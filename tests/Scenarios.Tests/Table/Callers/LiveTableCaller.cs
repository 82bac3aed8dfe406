using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Scenarios.Tests.Table.Callers;

/// <summary>A client with credentials. Each call opens a live table.</summary>
internal sealed class LiveTableCaller(NodeAddress at, Identity identity) : ICaller
{
    private readonly QuicksilverClient _client = new(
        SdkCaller.With(identity, new() { Gateways = { $"127.0.0.1:{at.Http}" }, Deadline = TableCluster.Deadline }),
        TimeProvider.System, NullLoggerFactory.Instance);

    public async Task<string?> GetAsync(string keyspace, string key, CancellationToken stop) =>
        (await FollowAsync(keyspace, key, stop).FirstAsync(stop)).GetValueOrDefault(key);

    public async IAsyncEnumerable<IReadOnlyDictionary<string, string>> FollowAsync(
        string keyspace, string prefix, [EnumeratorCancellation] CancellationToken stop)
    {
        await using var table = await OpenAsync(keyspace, prefix, stop);
        while (true)
        {
            var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            using var registration = table.GetChangeToken().RegisterChangeCallback(_ => changed.TrySetResult(), null);
            yield return table.Current;
            await changed.Task.WaitAsync(stop);
        }
    }

    /// <summary>A start that fails always has the code Unavailable, and names the cause in its message.</summary>
    private async Task<LiveTable<string>> OpenAsync(string keyspace, string prefix, CancellationToken stop)
    {
        try
        {
            return await _client.Keyspace(keyspace)
                .OpenTableAsync<string>(new() { Prefix = prefix, StartTimeout = 2 * TableCluster.Deadline }, stop);
        }
        catch (QuicksilverException e) when (e.Message.Contains("is not admitted", StringComparison.Ordinal))
        {
            throw new QuicksilverException(QuicksilverErrorCode.NotAGateway, e.Message);
        }
    }

    public ValueTask DisposeAsync() => _client.DisposeAsync();
}
