using System.Net;
using System.Net.Sockets;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// Looks up the names of a joined node again while it runs. It tells the <see cref="HubFile"/> which members have moved, and reports
/// if the node's own name no longer leads to it. Owns one loop.
/// </summary>
internal sealed class NameWatch(NodeSettings settings, HubFile hub, TimeProvider time) : IAsyncDisposable
{
    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_lookUpLimit = TimeSpan.FromSeconds(2);

    private readonly BackgroundLoop _loop = new(new("own-name", "other machines may not reach this node"), s_period, time);

    private IEnumerable<KnownMember> NamedUpstreams =>
        from member in hub.Current.Members
        where settings.LearnedUpstreams is not null && member.Host is not null
        select member;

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
        var members = NamedUpstreams.ToList();
        var haveMoved = await Task.WhenAll(members.Select(member => HasMovedAsync(member, stop)));
        hub.Moved = [.. members.Where((_, i) => haveMoved[i])];
        if (settings is { Name.Host: var host, HasOnlyName: false }
            && await LookUpAsync(host, stop) is [var first, ..] own && !own.Contains(settings.Address))
        {
            throw new IOException($"{host} now leads to {first}, but this node uses {settings.Address}. Restart it, or correct the name.");
        }

        return s_period;
    }

    /// <summary>A name may mean another machine in this region, so it never replaces an address that works.</summary>
    private async Task<bool> HasMovedAsync(KnownMember member, CancellationToken stop)
    {
        if (hub.Moved.Contains(member))
        {
            return !await IsHubAtAsync(member.Http, stop);
        }

        var found = await LookUpAsync(member.Host!, stop);
        return found is not [] && IPEndPoint.TryParse(member.Gateway, out var recorded) && !found.Contains(recorded.Address)
            && await IsHubAtAsync(member.ByName().Http, stop) && !await IsHubAtAsync(member.Http, stop);
    }

    private async Task<bool> IsHubAtAsync(string endpoint, CancellationToken stop)
    {
        try
        {
            using var http = HubHttp.Open(settings.Transport!.ForClient(peer => peer.IsOfHub ? null : $"{peer} is not a hub member"));
            using var response = await http.GetAsync(new Uri($"https://{endpoint}{Health.LivePath}"), stop);
            return true;
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException && !stop.IsCancellationRequested)
        {
            return false;
        }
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
