using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests.Readers;

/// <summary>The network between applications and both ports of one node.</summary>
internal sealed class NodePath(LiveCluster cluster, string node) : IAsyncDisposable
{
    private static readonly int s_closedPort = Ports.Free();

    private readonly TcpProxy _http = new(cluster.HttpPort(node));
    private readonly TcpProxy _gateway = new(cluster.SettingsOf(node).Ports.Gateway);

    public (string Url, string Gateway) Address => ($"http://{_http.Address}", _gateway.Address);

    /// <summary>The connections stay open, and carry nothing.</summary>
    public void Hang()
    {
        _http.BlackHole();
        _gateway.BlackHole();
    }

    /// <summary>Resets all connections, also new ones.</summary>
    public void Close() => LeadTo(s_closedPort, s_closedPort);

    public void Open() => Open(cluster);

    /// <summary>Leads to the node of the same name in a cluster.</summary>
    public void Open(LiveCluster target) => LeadTo(target.HttpPort(node), target.SettingsOf(node).Ports.Gateway);

    private void LeadTo(int http, int gateway)
    {
        foreach (var (proxy, port) in new[] { (_http, http), (_gateway, gateway) })
        {
            proxy.Target = port;
            proxy.Heal();
            proxy.Cut();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _http.DisposeAsync();
        await _gateway.DisposeAsync();
    }
}
