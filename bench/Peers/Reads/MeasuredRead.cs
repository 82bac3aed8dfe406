using Quicksilver.Load;

namespace Quicksilver.Peers.Reads;

/// <summary>One measured cell of reads, of one peer in one round.</summary>
/// <param name="Keys">Of one call.</param>
/// <param name="Used">While it was measured, by all calls together.</param>
/// <param name="Own">The servers of this peer.</param>
internal sealed record MeasuredRead(string Peer, string What, int Callers, int Keys, int Round, CellResult Cell, Usage Used, IReadOnlyList<int> Own)
{
    public TimeSpan Servers => Used.Of(Own);

    /// <summary>Processor time of the servers of the other peers, which nobody asked meanwhile.</summary>
    public TimeSpan Idle => Used.Of(Used.Servers.Keys.Except(Own));

    public double Calls => Cell.PerSecond * Cell.Seconds;

    public double KeysPerSecond => Keys * Cell.PerSecond;

    /// <summary>Microseconds.</summary>
    public double P50 => Cell.Latencies[0].P50;

    /// <summary>Microseconds.</summary>
    public double P99 => Cell.Latencies[0].P99;
}

/// <summary>Reads of one round at one region, without and with writes at the hub.</summary>
/// <param name="IsControl">True for the region that does not replicate what is written.</param>
/// <param name="Nodes">Process ids of the hub, the region and the control region.</param>
internal sealed record MixedReads(bool IsControl, MeasuredRead Alone, MeasuredRead Mixed, CellResult Writes, IReadOnlyList<int> Nodes);
