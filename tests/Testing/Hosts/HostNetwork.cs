using System.Net.NetworkInformation;

namespace Quicksilver.Testing.Hosts;

/// <summary>The network between hosts, by their places. It remembers its cuts, so that checks know what must still work.</summary>
public sealed class HostNetwork(MemberNetwork members) : IAsyncDisposable
{
    /// <summary>The place of this process, and so of all clients and of <c>qs</c>.</summary>
    public const int Clients = DelayedLinks.Test - 1;

    private readonly HashSet<(int From, int To)> _cuts = [];

    public string AddressOf(int place) => members.AddressOf(place);

    /// <summary>A command under which a program runs at a place.</summary>
    public string[] Under(int place) => members.Under(place);

    /// <summary>Whether packets arrive in both directions.</summary>
    public bool Connects(int one, int other) => !_cuts.Contains((one, other)) && !_cuts.Contains((other, one));

    /// <summary>Drops all packets from some places to others, silently. Those of the other direction arrive.</summary>
    public async Task CutOneWayAsync(IEnumerable<int> from, IEnumerable<int> to, CancellationToken stop)
    {
        foreach (var source in from)
        {
            if (to.Where(target => target != source).ToList() is { Count: > 0 } targets)
            {
                await members.CutAsync(source, targets, stop);
                _cuts.UnionWith(targets.Select(target => (source, target)));
            }
        }
    }

    /// <summary>Drops all packets between two groups of places, silently.</summary>
    public async Task CutAsync(IEnumerable<int> one, IEnumerable<int> other, CancellationToken stop)
    {
        await CutOneWayAsync(one, other, stop);
        await CutOneWayAsync(other, one, stop);
    }

    /// <summary>Ends all cuts. Returns how many packets they dropped.</summary>
    public Task<long> HealAsync(CancellationToken stop)
    {
        _cuts.Clear();
        return members.HealAsync(stop);
    }

    /// <summary>Drops the packets of all connections that clients have open to a place, for good. New connections work.</summary>
    /// <returns>How many connections these are.</returns>
    public async Task<int> SilenceConnectionsAsync(int place, CancellationToken stop)
    {
        var clients = AddressOf(Clients);
        var ports = (await RunAsync(place, ["ss", "-Htn", "state", "established", "dst", clients], stop))
            .Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Select(line => line[(line.LastIndexOf(':') + 1)..]).Distinct().ToList();
        if (ports.Count > 0)
        {
            var set = $"{{ {string.Join(", ", ports)} }}";
            await RunAsync(
                place,
                [
                    "nft",
                    "add table ip silence; add chain ip silence arriving { type filter hook input priority 0; }; "
                    + "add chain ip silence leaving { type filter hook postrouting priority 0; }; "
                    + $"add rule ip silence arriving ip saddr {clients} tcp sport {set} drop; "
                    + $"add rule ip silence leaving ip daddr {clients} tcp dport {set} drop",
                ],
                stop);
        }

        return ports.Count;
    }

    private async Task<string> RunAsync(int place, string[] command, CancellationToken stop)
    {
        var path = new Dictionary<string, string> { ["PATH"] = $"{Environment.GetEnvironmentVariable("PATH")}:/usr/sbin:/sbin" };
        await using var process = ChildProcess.StartFile("env", [.. Under(place), .. command], path);
        return await process.WaitAsync(stop) == 0 ? process.Output : throw new InvalidOperationException($"{command[0]}: {process.Errors}");
    }

    public async ValueTask DisposeAsync()
    {
        await members.DisposeAsync();

        // The kernel removes a namespace in the background, and the next network of this process needs the address of this one.
        var own = AddressOf(Clients);
        await Eventually.TrueAsync(
            () => !NetworkInterface.GetAllNetworkInterfaces()
                .Any(device => device.GetIPProperties().UnicastAddresses.Any(unicast => unicast.Address.ToString() == own)),
            "the removal of the network", CancellationToken.None);
    }
}
