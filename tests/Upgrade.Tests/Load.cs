using System.Collections.Concurrent;
using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// A steady load: some sessions, each of which writes a new key and reads it back, up to twenty times a second. The first call that fails, or
/// reads something else than it must, ends it.
/// </summary>
internal sealed class Load : IAsyncDisposable
{
    /// <summary>Has the keys of the load and no others.</summary>
    public const string Keyspace = "load";

    /// <summary>For others who use the cluster at the same time.</summary>
    public const string OtherKeyspace = "beside-the-load";

    /// <summary>Between two writes of one session: a load that leaves room on two processors for nodes that start.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private readonly CancellationTokenSource _enough = new();
    private readonly ConcurrentDictionary<string, string> _acknowledged;
    private readonly IReadOnlyList<QuicksilverClient> _clients;
    private readonly int[] _written;
    private readonly Task _sessions;
    private TimeSpan _longest;

    private Load(IReadOnlyList<QuicksilverClient> clients, Dictionary<string, string> earlier)
    {
        (_clients, _acknowledged) = (clients, new(earlier));
        _written = new int[clients.Count];
        _sessions = Task.WhenAll(clients.Select((client, session) => Task.Run(() => RunAsync(client, session))));
    }

    /// <summary>One session for each of these clients, which are disposed with the load.</summary>
    public static async Task<Load> StartAsync(IReadOnlyList<QuicksilverClient> clients, CancellationToken stop)
    {
        await clients[0].Catalog.CreateAsync(Keyspace, cancellation: stop);
        await clients[0].Catalog.CreateAsync(OtherKeyspace, cancellation: stop);

        // A recorded hub has the keys of its own load.
        return new(clients, await ReadAllAsync(clients[0], stop));
    }

    public int Written => _acknowledged.Count;

    /// <summary>Ends the load where it has not failed, and returns how long its longest call has taken.</summary>
    public async Task<TimeSpan> StopAsync()
    {
        await _enough.CancelAsync();
        await _sessions;
        return _longest;
    }

    /// <summary>Waits until each session has written ten more keys; throws what ended the load, if anything did.</summary>
    public Task ProgressAsync(CancellationToken stop)
    {
        int[] written = [.. _written];
        return Eventually.TrueAsync(
            async () =>
            {
                await (_sessions.IsCompleted ? _sessions : Task.CompletedTask);
                return _written.Zip(written).All(session => session.First >= session.Second + 10);
            },
            "ten more writes of each session", stop, ChildProcess.Limit);
    }

    /// <summary>All that was acknowledged is there, and nothing else.</summary>
    public async Task IsThereAsync(QuicksilverClient client, CancellationToken stop) => Assert.Equal(
        _acknowledged.OrderBy(pair => pair.Key, StringComparer.Ordinal),
        (await ReadAllAsync(client, stop)).OrderBy(pair => pair.Key, StringComparer.Ordinal));

    private static ValueTask<Dictionary<string, string>> ReadAllAsync(QuicksilverClient client, CancellationToken stop) =>
        client.Keyspace(Keyspace).ScanAsync(new() { PageSize = 5_000, Read = ReadOptions.Linearizable }, stop)
            .ToDictionaryAsync(row => row.Key.ToString(), row => row.Entry.Text, cancellationToken: stop);

    /// <summary>While the load runs: a node serves every value that was acknowledged before, by its own reads.</summary>
    public async Task HasAllAsync(QuicksilverClient client, CancellationToken stop)
    {
        var before = _acknowledged.ToArray();
        await client.Keyspace(Keyspace).GetAsync("none", ReadOptions.Linearizable, stop);
        var rows = await client.Keyspace(Keyspace).ScanAsync(cancellation: stop)
            .ToDictionaryAsync(row => row.Key.ToString(), row => row.Entry.Text, cancellationToken: stop);
        Assert.All(before, written => Assert.Equal(written.Value, rows.GetValueOrDefault(written.Key)));
    }

    private async Task RunAsync(QuicksilverClient client, int session)
    {
        using var timer = new PeriodicTimer(Pause);
        var keyspace = client.Keyspace(Keyspace);
        for (var i = 0; !_enough.IsCancellationRequested; i++)
        {
            var key = $"{session}/{i:000000}";

            // Long enough to be a stub in a sharded region.
            var value = i.ToString("D100", CultureInfo.InvariantCulture);
            await TimeAsync($"put {key}", async () => await keyspace.PutAsync(key, value));
            _acknowledged[key] = value;
            var read = await TimeAsync($"get {key}", () => ReadAsync(keyspace, key));
            Assert.Equal(value, read?.Text);
            Volatile.Write(ref _written[session], i + 1);
            await timer.WaitForNextTickAsync();
        }
    }

    /// <summary>A region that lags while the hub elects a leader says so after four seconds, which a busy machine may need for that.</summary>
    private static async Task<Entry?> ReadAsync(IKeyspace keyspace, string key)
    {
        try
        {
            return await keyspace.GetAsync(key);
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.NotYet)
        {
            return await keyspace.GetAsync(key, ReadOptions.Linearizable);
        }
    }

    private async Task<T> TimeAsync<T>(string what, Func<Task<T>> call)
    {
        var start = TimeProvider.System.GetTimestamp();
        try
        {
            return await call();
        }
        catch (Exception e)
        {
            throw new InvalidOperationException($"{TimeProvider.System.GetUtcNow():HH:mm:ss.fff}: {what} failed after {TimeProvider.System.GetElapsedTime(start).TotalSeconds:0.0} s.", e);
        }
        finally
        {
            lock (_acknowledged)
            {
                var taken = TimeProvider.System.GetElapsedTime(start);
                _longest = taken > _longest ? taken : _longest;
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _enough.CancelAsync();
        await _sessions.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var client in _clients)
        {
            await client.DisposeAsync();
        }

        _enough.Dispose();
    }
}
