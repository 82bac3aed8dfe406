using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Load;
using Quicksilver.Local;
using Quicksilver.Model;

namespace Quicksilver.Peers.Reads;

/// <summary>A hub of one and a region that hold all keys: processes of their own with default settings. A control region can be added.</summary>
internal sealed class ReadCluster(LocalCluster cluster, ReadKeys keys, TimeProvider time) : IAsyncDisposable
{
    public const string Keyspace = "reads";

    /// <summary>The same keys and values again, never written after they were filled.</summary>
    public const string ControlKeyspace = "control";

    private QuicksilverClient? _hub;

    public ClusterNode Hub => cluster["hub-0"];

    public ClusterNode Region => cluster["eu-0"];

    /// <summary>Replicates only <see cref="ControlKeyspace"/>.</summary>
    public ClusterNode Control => cluster["control-0"];

    public IReadOnlyList<int> Processes => [.. cluster.Layout.Nodes.Select(node => node.Pid).Where(pid => pid != 0)];

    public Key[] Keys { get; } = Array.ConvertAll(keys.All, key => Key.From(key));

    /// <summary>File of a client certificate; null without TLS.</summary>
    public string? Certificate => Hub.Certificate is null ? null : cluster.Administrator;

    /// <summary>File with the credentials of a principal that may only read <see cref="Keyspace"/>; only with TLS.</summary>
    public string Credentials => Path.Combine(cluster.Data, "reader.key");

    /// <summary>Starts hub and region, and returns when the region has all keys.</summary>
    public async Task StartAsync(CancellationToken stop)
    {
        cluster.Start(Hub.Node);
        cluster.Start(Region.Node);
        await cluster.ReadyAsync([Hub.Node, Region.Node], TimeSpan.FromSeconds(60), stop);
        _hub = Connect(Hub.Gateway, new() { Deadline = TimeSpan.FromMinutes(1), Certificate = Certificate });
        await _hub.Catalog.CreateAsync(Keyspace, cancellation: stop);
        if (Certificate is not null)
        {
            var (key, _) = await Programs.RunAsync(Programs.Qs, ["access", "add", "reader", "--read", Keyspace, "--gateway", Hub.Gateway, "--certificate", Certificate], stop);
            await File.WriteAllTextAsync(Credentials, key, stop);
        }

        await FillAsync(Keyspace, Region, stop);
    }

    /// <summary>Starts the control region, and returns when it has all keys.</summary>
    public async Task StartControlAsync(CancellationToken stop)
    {
        await _hub!.Catalog.CreateAsync(ControlKeyspace, cancellation: stop);
        cluster.Start(Control.Node, ["env", $"Quicksilver__Keyspaces={ControlKeyspace}"]);
        await cluster.ReadyAsync([Control.Node], TimeSpan.FromSeconds(60), stop);
        await FillAsync(ControlKeyspace, Control, stop);
    }

    private async Task FillAsync(string name, ClusterNode region, CancellationToken stop)
    {
        var keyspace = _hub!.Keyspace(name);
        await keys.FillAsync(
            callers: 16,
            async (first, values, cancellation) =>
            {
                var result = await keyspace.CommitAsync([], [.. values.Select((value, i) => Mutation.Put(Keys[first + i], value))], cancellation: cancellation);
                if (result.Status != CommitStatus.Committed)
                {
                    throw new InvalidOperationException($"A transaction ended as {result.Status}.");
                }
            },
            stop);

        // A read of a session that has seen the last put waits until the region has it.
        await using var client = Connect(region.Gateway, new() { Certificate = Certificate });
        for (var tries = 0; ; tries++)
        {
            try
            {
                await client.Keyspace(name).GetAsync(Keys[^1], cancellation: stop);
                return;
            }
            catch (QuicksilverException) when (tries < 30)
            {
                // Not within the deadline of one read.
                await Task.Delay(TimeSpan.FromMilliseconds(100), time, stop);
            }
        }
    }

    /// <summary>A client whose session has seen all that was put so far.</summary>
    public QuicksilverClient Connect(string gateway, QuicksilverClientOptions options)
    {
        options.Gateways.Add(gateway);
        return new(options, time, NullLoggerFactory.Instance) { Session = _hub?.Session };
    }

    /// <summary>One put at the hub, of a key of <see cref="Keyspace"/> that is there already.</summary>
    public Operation Put(Func<Random, int> choose)
    {
        var keyspace = _hub!.Keyspace(Keyspace);
        return async (random, _) =>
        {
            var result = await keyspace.PutAsync(Keys[choose(random)], Sizes.Value(random));
            return result.Status == CommitStatus.Committed ? "put" : throw new InvalidOperationException($"A put ended as {result.Status}.");
        };
    }

    public async ValueTask DisposeAsync()
    {
        await (_hub?.DisposeAsync() ?? ValueTask.CompletedTask);
        await Task.WhenAll(cluster.Layout.Nodes.Select(node => cluster.KillAsync(node.Node, CancellationToken.None)));
    }
}
