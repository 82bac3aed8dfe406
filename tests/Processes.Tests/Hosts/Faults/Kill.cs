namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>Processes of nodes end, and stay down until the healing.</summary>
/// <param name="isGraceful">SIGTERM instead of SIGKILL.</param>
internal sealed class Kill(string hosts, bool isGraceful = false) : IFault
{
    public Task InjectAsync(HostRun run) =>
        Task.WhenAll(run.Find(hosts).Select(host => isGraceful ? host.Service.StopAsync() : host.Service.KillAsync()));

    public Task HealAsync(HostRun run)
    {
        foreach (var host in run.Find(hosts))
        {
            host.Service.Start();
        }

        return Task.CompletedTask;
    }

    public override string ToString() => $"{(isGraceful ? "stop" : "kill")} [{hosts}]";
}
