using System.Diagnostics;
using System.Globalization;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;

namespace Quicksilver.Peers.Propagation;

/// <summary>
/// Two NATS servers, one a leaf of the other: a stream at the first, a mirror of it at the second, and a consumer of the mirror. Neither
/// syncs a write before it is acknowledged (its default).
/// </summary>
internal sealed class NatsPropagator(TimeProvider time) : IPropagator
{
    private readonly List<Process> _servers = [];
    private NatsConnection? _hub;
    private NatsConnection? _leaf;
    private NatsJSContext? _streams;
    private INatsSub<byte[]>? _seen;

    public string Way => "put at the stream (no fsync), consumer of a mirror";

    public async Task StartAsync(string directory, CancellationToken stop)
    {
        var (hub, leaf, link) = (Servers.FreePort(), Servers.FreePort(), Servers.FreePort());
        await StartServerAsync(directory, "hub", hub, $"leafnodes {{ listen: \"127.0.0.1:{link}\" }}", stop);
        await StartServerAsync(directory, "leaf", leaf, $"leafnodes {{ remotes: [ {{ url: \"nats://127.0.0.1:{link}\" }} ] }}", stop);
        _hub = Connect(hub);
        _leaf = Connect(leaf);
        _streams = new(_hub);
        await _streams.CreateStreamAsync(new("P", ["p.>"]) { MaxMsgsPerSubject = 1, NumReplicas = 1 }, stop);
        var mirrors = new NatsJSContext(_leaf);
        var source = new StreamSource { Name = "P", External = new() { Api = "$JS.hub.API" } };
        await mirrors.CreateStreamAsync(new() { Name = "M", NumReplicas = 1, Mirror = source }, stop);
        _seen = await _leaf.SubscribeCoreAsync<byte[]>("seen", cancellationToken: stop);
        await mirrors.CreateOrUpdateConsumerAsync("M", new() { DeliverSubject = "seen", AckPolicy = ConsumerConfigAckPolicy.None }, stop);
        for (var tries = 0; ; tries++)
        {
            await PublishAsync("begin", "begin"u8.ToArray(), stop);
            using var wait = new CancellationTokenSource(TimeSpan.FromMilliseconds(500), time);
            try
            {
                await SeenAsync(wait.Token);
                break;
            }
            catch (OperationCanceledException) when (tries < 60)
            {
                // The mirror is not there yet.
            }
        }

        await Task.Delay(500, stop);
        while (_seen.Msgs.TryRead(out _))
        {
            // Puts from before the mirror was there.
        }
    }

    private static NatsConnection Connect(int port) => new(new() { Url = string.Create(CultureInfo.InvariantCulture, $"nats://127.0.0.1:{port}") });

    private async Task StartServerAsync(string directory, string name, int port, string more, CancellationToken stop)
    {
        var file = Path.Combine(directory, $"{name}.conf");
        await File.WriteAllTextAsync(
            file,
            $"server_name: {name}\nlisten: \"127.0.0.1:{port.ToString(CultureInfo.InvariantCulture)}\"\njetstream {{ store_dir: \"{Path.Combine(directory, name)}\", domain: {name} }}\n{more}\n", stop);
        _servers.Add(Servers.Start("nats-server", "-c", file));
        await Servers.ListensAsync(port, stop);
    }

    public async Task<(TimeSpan Acknowledged, TimeSpan Visible)> PutAsync(string key, byte[] value, CancellationToken stop)
    {
        var seen = SeenAsync(stop);
        var sent = time.GetTimestamp();
        await PublishAsync(key, value, stop);
        var acknowledged = time.GetElapsedTime(sent);
        return (acknowledged, time.GetElapsedTime(sent, await seen));
    }

    private async Task PublishAsync(string key, byte[] value, CancellationToken stop) =>
        (await _streams!.PublishAsync($"p.{key}", value, cancellationToken: stop)).EnsureSuccess();

    /// <summary>The timestamp at which the consumer of the mirror gets its next message.</summary>
    private async Task<long> SeenAsync(CancellationToken stop)
    {
        await _seen!.Msgs.ReadAsync(stop);
        return time.GetTimestamp();
    }

    public async ValueTask DisposeAsync()
    {
        await (_seen?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_hub?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_leaf?.DisposeAsync() ?? ValueTask.CompletedTask);
        await Servers.StopAsync(_servers);
    }
}
