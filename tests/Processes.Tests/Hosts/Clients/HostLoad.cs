using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>A light, steady load: at each node one client of each kind, and one more with the gateways of all hub members.</summary>
internal sealed class HostLoad : IAsyncDisposable
{
    private const int SharedKeys = 3;

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(800);

    /// <summary>
    /// Each write of unknown outcome doubles the search of the checker for its key, so shared keys are replaced this often.
    /// </summary>
    private static readonly TimeSpan KeyLife = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _end = new();
    private readonly List<HostClient> _clients = [];
    private readonly List<Task> _loops = [];

    public IReadOnlyList<HostClient> Clients => _clients;

    public HostClient Roaming => _clients.Single(client => client.Node is null);

    public IEnumerable<HostClient> At(IEnumerable<Host> nodes) => _clients.Where(client => nodes.Contains(client.Node));

    public static HostLoad Start(HostCluster cluster, CallLog log, int seed, TimeSpan deadline)
    {
        var load = new HostLoad();
        foreach (var node in cluster.Nodes)
        {
            Add($"{node} by SDK with certificate", node, SdkProtocol.WithCertificate(cluster, [node], deadline));
            Add($"{node} by SDK with credentials", node, SdkProtocol.WithCredentials(cluster, node, deadline));
            Add($"{node} by HTTP", node, new HttpProtocol(cluster.Http, node, deadline));
        }

        Add("any hub member by SDK with certificate", null, SdkProtocol.WithCertificate(cluster, cluster.Hubs, deadline));
        return load;

        void Add(string name, Host? node, IProtocol protocol)
        {
            var number = log.NextClient();
            var client = new HostClient(number, name, node, protocol, log);
            load._clients.Add(client);
            load._loops.Add(Task.Run(() => RunAsync(client, log, new(unchecked(seed + number)), load._end.Token)));
        }
    }

    public Task DrainAsync() => Task.WhenAll(_clients.Select(client => client.DrainAsync()));

    private static async Task RunAsync(HostClient client, CallLog log, Random random, CancellationToken end)
    {
        // Periods differ, so that the clients do not call at the same moments.
        using var timer = new PeriodicTimer(Period * (0.8 + (0.4 * random.NextDouble())));
        using var ending = end.Register(timer.Dispose);
        while (await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            var shared = $"shared/{(long)(TimeProvider.System.GetElapsedTime(0) / KeyLife)}-{random.Next(SharedKeys)}";
            await (random.Next(8) switch
            {
                0 or 1 => client.WriteNewKeyAsync(),
                2 => client.CallAsync(CallKind.Write, shared),
                3 => client.CallAsync(CallKind.SessionRead, client.LastKey),
                4 => client.CallAsync(CallKind.SessionRead, shared),
                5 => client.CallAsync(CallKind.LinearizableRead, log.LastKey),
                6 => client.CallAsync(CallKind.LinearizableRead, shared),
                _ => client.CallAsync(CallKind.LocalRead, shared),
            });
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await Task.WhenAll(_loops);
        await Task.WhenAll(_clients.Select(client => client.DisposeAsync().AsTask()));
    }
}
