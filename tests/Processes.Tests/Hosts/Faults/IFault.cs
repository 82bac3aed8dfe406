namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>
/// Something that goes wrong, and how it ends. Its text names it in the journal. Hosts are words for <see cref="HostRun.Find"/>.
/// To have a new kind in random schedules, add a row to <see cref="Schedule"/>.
/// </summary>
internal interface IFault
{
    Task InjectAsync(HostRun run);

    /// <summary>Does what the network or an operator would. The time to be in sync counts from its return.</summary>
    Task HealAsync(HostRun run);
}
