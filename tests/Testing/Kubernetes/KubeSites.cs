using System.Collections.Concurrent;

namespace Quicksilver.Testing.Kubernetes;

/// <summary>
/// Lets each machine of a <see cref="KubeCluster"/> play a cluster of its own. Its pods reach those of another machine only at the address
/// of a Service, and over a link with a delay. The API server and DNS are always reachable. Only programs that run
/// <see cref="KubeCluster.Under"/> a machine reach pods, by the same rules. The machines must not be stopped.
/// </summary>
public sealed class KubeSites : IAsyncDisposable
{
    private readonly ConcurrentDictionary<(int From, int To), TimeSpan> _delays = new();
    private readonly DelayedLinks _links;
    private volatile int _cutOff;

    // The pods of machine N have the addresses 10.244.N.0/24.
    private KubeSites() => _links = new(2, (from, to) => from == _cutOff || to == _cutOff ? null : _delays.GetValueOrDefault((from, to)));

    /// <summary>Divides a cluster of three machines that has no pods yet. At first the links have no delay.</summary>
    public static async Task<KubeSites> CreateAsync(KubeCluster cluster)
    {
        var sites = new KubeSites();
        try
        {
            for (byte machine = 1; machine <= 3; machine++)
            {
                var device = $"qs{Environment.ProcessId}s{machine}";
                sites._links.Add(machine, device);
                await cluster.ScriptAsync("site", $"{machine}", device);
            }

            sites._links.Start();
            return sites;
        }
        catch
        {
            await sites.DisposeAsync();
            throw;
        }
    }

    public void SetRoundTrip(int one, int other, TimeSpan roundTrip) => _delays[(one, other)] = _delays[(other, one)] = roundTrip / 2;

    /// <summary>Drops all packets between this machine and the others, silently. One machine is cut off at a time.</summary>
    public void CutOff(int machine) => _cutOff = machine;

    public void Reconnect() => _cutOff = 0;

    public ValueTask DisposeAsync() => _links.DisposeAsync();
}
