namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>A process stands still (SIGSTOP), while its kernel accepts connections and data.</summary>
internal sealed class Pause(string host) : IFault
{
    public Task InjectAsync(HostRun run)
    {
        run.Find(host).Single().Service.Pause();
        return Task.CompletedTask;
    }

    public Task HealAsync(HostRun run)
    {
        run.Find(host).Single().Service.Resume();
        return Task.CompletedTask;
    }

    public override string ToString() => $"pause [{host}]";
}
