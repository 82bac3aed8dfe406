namespace Quicksilver.Cluster.Tests.Hosts;

/// <summary>Processes of nodes or of the store end, and stay down until the healing.</summary>
/// <param name="isGraceful">SIGTERM instead of SIGKILL.</param>
internal sealed class Kill(string hosts, bool isGraceful = false) : IFault
{
    /// <summary>A member that missed more than the Raft log has ends with it, and installs a snapshot at its next start.</summary>
    private const int NeedsSnapshot = 12;

    public Task InjectAsync(HostRun run) =>
        Task.WhenAll(run.Find(hosts).Select(host => isGraceful ? host.Service.StopAsync() : host.Service.KillAsync()));

    public Task HealAsync(HostRun run)
    {
        foreach (var host in run.Find(hosts))
        {
            run.AllowedExits.Add((host, NeedsSnapshot));
            host.Service.Start();
        }

        return Task.CompletedTask;
    }

    public override string ToString() => $"{(isGraceful ? "stop" : "kill")} [{hosts}]";
}
