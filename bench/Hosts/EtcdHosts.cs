using System.Net.Http.Json;
using System.Text.Json;
using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Hosts;

/// <summary>
/// Three members of etcd with its default timeouts and without TLS, one on each host of the hub, so that one cut hits both.
/// </summary>
internal sealed class EtcdHosts(HostCluster cluster) : IAsyncDisposable
{
    private const int ClientPort = 2_379;
    private const int PeerPort = 2_380;

    private readonly List<ChildProcess> _members = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Caller.Deadline };

    public void Start()
    {
        var members = string.Join(',', cluster.Hubs.Select(hub => $"{hub.Name}=http://{hub.Address}:{PeerPort}"));
        foreach (var hub in cluster.Hubs)
        {
            var (peers, clients) = ($"http://{hub.Address}:{PeerPort}", $"http://{hub.Address}:{ClientPort}");
            _members.Add(ChildProcess.StartFile(
                "env",
                [
                    .. cluster.Network.Under(hub.Place), "etcd", "--name", hub.Name, "--data-dir", cluster.PathOf($"etcd-{hub.Name}"),
                    "--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers, "--listen-client-urls", clients,
                    "--advertise-client-urls", clients, "--initial-cluster", members, "--initial-cluster-state", "new",
                ]));
        }
    }

    public async Task<bool> PutAsync(Host member) => await PostAsync(member, "kv/put", new { key = "aw==", value = "dg==" }) is not null;

    /// <summary>Transfers the leadership to the member on a host.</summary>
    public Task LeadFromAsync(Host host, CancellationToken stop) => Eventually.TrueAsync(
        async () =>
        {
            if (await PostAsync(host, "maintenance/status", new { }) is not { } status || !status.TryGetProperty("leader", out var leader))
            {
                return false;
            }

            var id = status.GetProperty("header").GetProperty("member_id").GetString();
            if (leader.GetString() == id)
            {
                return true;
            }

            // Only the leader accepts it.
            await Task.WhenAll(cluster.Hubs.Select(hub => PostAsync(hub, "maintenance/transfer-leadership", new { targetID = id })));
            return false;
        },
        $"etcd to lead from {host}", stop);

    private async Task<JsonElement?> PostAsync<T>(Host member, string path, T body)
    {
        try
        {
            using var response = await _http.PostAsJsonAsync($"http://{member.Address}:{ClientPort}/v3/{path}", body);
            return response.IsSuccessStatusCode ? await response.Content.ReadFromJsonAsync<JsonElement>() : null;
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            return null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        foreach (var member in _members)
        {
            await member.DisposeAsync();
        }
    }
}
