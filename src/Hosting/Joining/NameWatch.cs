using System.Net;
using System.Net.Sockets;
using Quicksilver.Client;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// Looks up the names of a joined node again while it runs. It tells the <see cref="HubFile"/> which members do not resolve, and reports
/// if the node's own name no longer leads to it. Owns one loop.
/// </summary>
internal sealed class NameWatch(NodeSettings settings, HubFile hub, TimeProvider time) : IAsyncDisposable
{
    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_lookUpLimit = TimeSpan.FromSeconds(2);

    private readonly BackgroundLoop _loop = new(new("own-name", "other machines may not reach this node"), s_period, time);

    private IEnumerable<string> NamedUpstreams =>
        from member in hub.Saved.Members
        where settings.LearnedUpstreams is not null && member.LastAddress is not null
        select member.Gateway;

    /// <summary>Starts the loop once there is a name to look up. May be repeated.</summary>
    public void StartIfNeeded(NodeLoops loops)
    {
        if (settings.Name is not null || NamedUpstreams.Any())
        {
            _loop.Start(loops, TimeSpan.Zero, StepAsync);
        }
    }

    private async ValueTask<TimeSpan> StepAsync(CancellationToken stop)
    {
        var gateways = NamedUpstreams.ToList();
        var found = await Task.WhenAll(gateways.Select(gateway => LookUpAsync(GatewayAddress.Parse(gateway).Host, stop)));
        hub.SetUnresolved([.. gateways.Where((_, i) => found[i] is [])]);
        if (settings is { Name.Host: var host, HasOnlyName: false }
            && await LookUpAsync(host, stop) is [var first, ..] own && !own.Contains(settings.Address))
        {
            throw new IOException($"{host} now leads to {first}, but this node uses {settings.Address}. Restart it, or correct the name.");
        }

        return s_period;
    }

    private async Task<IPAddress[]> LookUpAsync(string host, CancellationToken stop)
    {
        try
        {
            return await GatewayHosts.ResolveAsync(host, stop).WaitOrAbandonAsync(s_lookUpLimit, time, stop);
        }
        catch (Exception e) when (e is SocketException or TimeoutException)
        {
            return [];
        }
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();
}
