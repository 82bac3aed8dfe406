using Quicksilver.Core;

namespace Quicksilver.Cluster;

/// <summary>
/// Goes to a hub node if one can be reached, else to any node that answers, and comes back to the hub. It leaves a hub node without a leader for one that has
/// a leader: a member that is partitioned from the others knows nothing of the hub but that.
/// </summary>
internal sealed class HubFirstPolicy : GatewayPolicy
{
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(2);

    private readonly KnownGateways _known;
    private LinkSession? _current;

    /// <param name="gateways">Those that are configured.</param>
    public HubFirstPolicy(IReadOnlyList<string> gateways, KnownGateways known, TimeProvider time)
        : base(() => [.. known.Hub, .. gateways, .. known.Regions], time)
    {
        _known = known;
    }

    /// <inheritdoc/>
    public override TimeSpan? Period => TimeSpan.FromSeconds(2);

    /// <inheritdoc/>
    public override TimeSpan DrainFor => TimeSpan.FromSeconds(10);

    private bool IsAtHub => _current?.Hello.Role == NodeRole.Hub;

    /// <inheritdoc/>
    public override void OnConnected(LinkSession session, bool isReturn)
    {
        _current = session;
        base.OnConnected(session, isReturn);
    }

    /// <inheritdoc/>
    public override async Task<bool> IsFitAsync(LinkSession session, bool isUsed, CancellationToken stop) =>
        !IsAtHub || await IsReadyAsync(session, stop).ConfigureAwait(false) != false;

    /// <inheritdoc/>
    public override IReadOnlyList<string> TakeProbes(bool isFit) =>
        !IsAtHub ? _known.Hub
        : isFit ? []
        : [.. Gateways.Where(gateway => gateway != _current!.Gateway && !_known.IsOfRegion(gateway))];

    /// <inheritdoc/>
    public override async Task<bool> IsBetterAsync(LinkSession other, CancellationToken stop) =>
        other.Hello.Role == NodeRole.Hub && (!IsAtHub || await IsReadyAsync(other, stop).ConfigureAwait(false) == true);

    /// <summary>Null if the node does not say.</summary>
    private async Task<bool?> IsReadyAsync(LinkSession session, CancellationToken stop)
    {
        try
        {
            return (await session.AskHealthAsync().WaitOrAbandonAsync(AskTimeout, Time, stop).ConfigureAwait(false)).NotReady is null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }
}
