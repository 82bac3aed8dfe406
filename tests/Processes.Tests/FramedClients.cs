using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;
using Quicksilver.Testing.Checkers;

namespace Quicksilver.Processes.Tests;

/// <summary>Clients with credentials for one new keyspace, and equal watches of it that use frames.</summary>
internal sealed class FramedClients(ProcessCluster cluster, string keyspace, TimeSpan patience) : IAsyncDisposable
{
    private readonly List<QuicksilverClient> _clients = [];
    private readonly List<(ConcurrentQueue<Revision> Heard, Task Running)> _watches = [];
    private readonly CancellationTokenSource _end = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string File => cluster.Sub($"{keyspace}.key");

    public static async Task<FramedClients> CreateAsync(ProcessCluster cluster, string keyspace, TimeSpan patience)
    {
        var clients = new FramedClients(cluster, keyspace, patience);
        await using var admin = cluster.Connect(patience);
        await admin.Catalog.CreateAsync(keyspace, cancellation: Stop);
        await using var add =
            cluster.StartQs("hub-0", "access", "add", keyspace, "--read", keyspace, "--write", keyspace, "--timeout", "60");
        Assert.True(await add.WaitAsync(Stop) == 0, add.Errors);
        await System.IO.File.WriteAllTextAsync(clients.File, add.Output, Stop);
        return clients;
    }

    /// <summary>It changes to frames after its first calls, and again after each new connection.</summary>
    public QuicksilverClient Connect(string node) => Connect(node, new LogLines());

    private QuicksilverClient Connect(string node, LogLines log)
    {
        var options = new QuicksilverClientOptions { Gateways = { cluster.Nodes[node].Http }, Credentials = File, Deadline = patience };
        _clients.Add(new(options, TimeProvider.System, new LoggerFactory([log])));
        return _clients[^1];
    }

    /// <summary>Returns when all watches have begun.</summary>
    public async Task WatchAsync(string node, int watches)
    {
        var log = new LogLines();
        var watched = Connect(node, log).Keyspace(keyspace);
        await Eventually.TrueAsync(
            async () => await watched.GetAsync("absent", cancellation: Stop) is null && log.Has("are sent as frames"), "frames", Stop);
        for (var i = 0; i < watches; i++)
        {
            var events = watched.WatchAsync(cancellation: _end.Token).GetAsyncEnumerator(_end.Token);
            Assert.True(await events.MoveNextAsync());
            var heard = new ConcurrentQueue<Revision>();
            _watches.Add((heard, HearAsync(events, heard)));
        }
    }

    private static async Task HearAsync(IAsyncEnumerator<WatchEvent> events, ConcurrentQueue<Revision> heard)
    {
        await using (events)
        {
            while (await events.MoveNextAsync())
            {
                if (events.Current is WatchEvent.Changed changed)
                {
                    heard.Enqueue(changed.Revision);
                }
            }
        }
    }

    /// <summary>Each watch has told exactly these writes, once and in order.</summary>
    public async Task HaveHeardAsync(IReadOnlyList<SessionStep> writes)
    {
        foreach (var (heard, running) in _watches)
        {
            await Eventually.TrueAsync(() => heard.Count >= writes.Count || running.IsCompleted, "all changes at a watch", Stop, patience);
            Assert.Equal(writes.Select(write => write.Revision).Order(), heard);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await Task.WhenAll(_watches.Select(watch => watch.Running)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var client in _clients)
        {
            await client.DisposeAsync();
        }

        _end.Dispose();
    }
}
