using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>How long a cluster of hosts may take. <c>QS_HOSTS_SLOW=2</c> doubles the limits, for a machine that has other work.</summary>
internal static class Limits
{
    /// <summary>The deadline of one call.</summary>
    public static TimeSpan Call => Seconds(2);

    /// <summary>For a running node to answer a local read, with retries.</summary>
    public static TimeSpan LocalRead => Seconds(6);

    /// <summary>For a write to be acknowledged after a fault, with retries: an election, and the failover of a region.</summary>
    public static TimeSpan Write => Seconds(15);

    /// <summary>For all nodes to be in sync after the healing.</summary>
    public static TimeSpan Sync => Seconds(15);

    /// <summary>For <c>qs status</c> and the dashboard to report a change.</summary>
    public static TimeSpan Status => Seconds(15);

    /// <summary>For every connected node to reject what was revoked. The manual promises it, so a slow machine gets no more.</summary>
    public static TimeSpan Revocation => TimeSpan.FromSeconds(5);

    /// <summary>For a process to start and serve.</summary>
    public static TimeSpan Start => Seconds(30);

    /// <summary>After this time a run stops waiting for what is late.</summary>
    public static TimeSpan GiveUp => Seconds(90);

    private static TimeSpan Seconds(int seconds) => TimeSpan.FromSeconds(seconds * Soak.Slowness);
}
