using System.Runtime.CompilerServices;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Scenarios.Tests.Table.Callers;

internal class SdkCaller(IQuicksilverClient client) : ICaller
{
    public static SdkCaller WithCertificate(NodeAddress at, Identity identity) => Connect(at.Gateway, new() { Certificate = identity.CertificateFile });

    public static SdkCaller WithCredentials(NodeAddress at, Identity identity) =>
        Connect(at.Http, With(identity, new() { UseFrames = false }));

    public static SdkCaller OverFrames(NodeAddress at, Identity identity) =>
        Connect(at.Http, With(identity, new() { RequiresFrames = true }));

    public static QuicksilverClientOptions With(Identity identity, QuicksilverClientOptions options)
    {
        (options.Credentials, options.TokenFile, options.Authorities) =
            identity.TokenFile is { } file
                ? (null, file, identity.AuthorityFile)
                : (identity.CredentialsFile, (string?)null, (string?)null);
        return options;
    }

    private static SdkCaller Connect(int port, QuicksilverClientOptions options)
    {
        options.Gateways.Add($"127.0.0.1:{port}");
        options.Deadline = TableCluster.Deadline;
        return new(new QuicksilverClient(options, TimeProvider.System, NullLoggerFactory.Instance));
    }

    protected virtual ValueTask<IKeyspace> OpenAsync(string keyspace) => new(client.Keyspace(keyspace));

    public async Task<string?> GetAsync(string keyspace, string key, CancellationToken stop) =>
        (await (await OpenAsync(keyspace)).GetAsync(key, cancellation: stop))?.Text;

    public async Task<string?> GetLinearizableAsync(string keyspace, string key, CancellationToken stop) =>
        (await (await OpenAsync(keyspace)).GetAsync(key, ReadOptions.Linearizable, stop))?.Text;

    public async Task<IReadOnlyDictionary<string, string>> ScanAsync(string keyspace, string prefix, CancellationToken stop) =>
        await (await OpenAsync(keyspace)).ScanAsync(new() { Prefix = Encoding.UTF8.GetBytes(prefix) }, stop)
            .ToDictionaryAsync(row => row.Key.ToString(), row => row.Entry.Text, cancellationToken: stop);

    public async Task<string?> WatchAsync(string keyspace, string key, Mark from, CancellationToken stop) =>
        (await WatchAsync(keyspace, new() { Prefix = Encoding.UTF8.GetBytes(key), From = from.Cursor }, stop).FirstOrDefaultAsync(stop))?[key];

    public IAsyncEnumerable<IReadOnlyDictionary<string, string>> FollowAsync(string keyspace, string prefix, CancellationToken stop) =>
        WatchAsync(keyspace, new() { Prefix = Encoding.UTF8.GetBytes(prefix), WithInitialState = true }, stop);

    /// <summary>A watch retries for ever, and reports why to its application. That report counts as its refusal.</summary>
    private async IAsyncEnumerable<IReadOnlyDictionary<string, string>> WatchAsync(
        string keyspace, WatchOptions options, [EnumeratorCancellation] CancellationToken stop)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        QuicksilverException? trouble = null;
        options = options with
        {
            Trouble = e =>
            {
                trouble = e;
                ended.Cancel();
            },
        };
        var rows = new Dictionary<string, string>();
        await using var events = (await OpenAsync(keyspace)).WatchAsync(options, ended.Token).GetAsyncEnumerator(ended.Token);
        while (await NextAsync())
        {
            var changes = (events.Current as WatchEvent.Loading)?.Changes ?? (events.Current as WatchEvent.Changed)?.Changes ?? [];
            foreach (var put in changes.OfType<Change.Put>())
            {
                rows[put.Key.ToString()] = put.Entry.Text;
            }

            if (events.Current is WatchEvent.Loaded or WatchEvent.Changed)
            {
                yield return rows;
            }
        }

        async Task<bool> NextAsync()
        {
            try
            {
                return await events.MoveNextAsync();
            }
            catch (OperationCanceledException) when (trouble is not null)
            {
                throw trouble;
            }
        }
    }

    public async Task<string?> HistoryAsync(string keyspace, string key, CancellationToken stop) =>
        (await (await OpenAsync(keyspace)).History.ReadPageAsync(key, before: null, limit: 1, stop)).Versions is [var newest] ? newest.Entry?.Text : null;

    public async Task PutAsync(string keyspace, string key, string value, CancellationToken stop) =>
        await (await OpenAsync(keyspace)).PutAsync(key, value, cancellation: stop);

    public virtual ValueTask DisposeAsync() => ((IAsyncDisposable)client).DisposeAsync();
}
