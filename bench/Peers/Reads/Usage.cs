namespace Quicksilver.Peers.Reads;

/// <summary>What this process and the servers had used of the machine up to a moment, or between two of them.</summary>
/// <param name="Client">Processor time of this process, the driver included.</param>
/// <param name="Servers">Processor time of each server, by its process id.</param>
/// <param name="AllocatedBytes">By this process.</param>
internal sealed record Usage(TimeSpan Client, IReadOnlyDictionary<int, TimeSpan> Servers, long AllocatedBytes)
{
    /// <summary>Cores that servers may use together and count as idle.</summary>
    private const double IdleCores = 0.15;

    public static Usage Now(IEnumerable<int> servers) => new(
        Environment.CpuUsage.TotalTime, servers.Distinct().ToDictionary(server => server, Sizes.ProcessorTime), GC.GetTotalAllocatedBytes(precise: true));

    public Usage Since(Usage before) => new(
        Client - before.Client, Servers.ToDictionary(server => server.Key, server => server.Value - before.Servers[server.Key]), AllocatedBytes - before.AllocatedBytes);

    public TimeSpan Of(IEnumerable<int> servers) => servers.Aggregate(TimeSpan.Zero, (sum, server) => sum + Servers[server]);

    /// <summary>Waits until servers have ended the work that filling left behind, for a minute at most: it would slow whichever peer comes next.</summary>
    public static async Task IdleAsync(IReadOnlyList<int> servers, TimeProvider time, CancellationToken stop)
    {
        for (var seconds = 0; seconds < 60; seconds++)
        {
            var before = Now(servers);
            await Task.Delay(TimeSpan.FromSeconds(1), time, stop);
            if (Now(servers).Since(before).Of(servers).TotalSeconds < IdleCores)
            {
                return;
            }
        }

        await Console.Error.WriteLineAsync("The servers are still busy after a minute without calls. Their work slows all peers.",
            CancellationToken.None);
    }
}
