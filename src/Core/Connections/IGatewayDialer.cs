namespace Quicksilver.Core;

/// <summary>A way to one gateway. Disposing it closes it, in bounded time, also where it was never open.</summary>
internal interface IGatewayConnection : IAsyncDisposable
{
    /// <summary>Opens it, once. Throws where no call can be made over it.</summary>
    Task<LinkSession> OpenAsync(CancellationToken stop);

    /// <summary>Gives it up: its session is lost.</summary>
    void Drop();
}

/// <summary>What was found at the addresses of gateways.</summary>
/// <param name="Gateway">The one to connect to; null where none answers.</param>
/// <param name="Probe">Its answer.</param>
/// <param name="Problem">Why there is none, for people.</param>
/// <param name="IsWrongCounterpart">True where something answers at every address, and none is a gateway for this client.</param>
/// <param name="IsRefused">True where that is so because of certificates at every address: waiting does not help.</param>
internal sealed record FoundGateway(string? Gateway, Probe? Probe = null, string Problem = "", bool IsWrongCounterpart = false, bool IsRefused = false)
{
    /// <summary>What a caller is told; null for "no gateway is reachable".</summary>
    public string? Failure { get; init; }

    /// <summary>True if one of the addresses answers that it is starting or, at an HTTP port or a proxy, that it is unavailable.</summary>
    public bool IsStarting { get; init; }

    /// <summary>True if the TLS handshakes were probably too slow, because the nodes or this process had too much to do.</summary>
    public bool IsBusy { get; init; }
}

/// <summary>How a link gets to gateways: a port, so that a test can own how they come and go.</summary>
internal interface IGatewayDialer
{
    /// <summary>
    /// The time since the first probe has had its turn among the handshakes of this process, and zero while it waits for that. Null
    /// if probes do not take turns.
    /// </summary>
    TimeSpan? SinceFirstTurn => null;

    /// <summary>Asks gateways who they are, and finds the first in this order that answers.</summary>
    Task<FoundGateway> FindAsync(IReadOnlyList<string> gateways, CancellationToken stop);

    /// <summary>The same after <see cref="FoundGateway.IsBusy"/>.</summary>
    /// <param name="patience">Multiplies the time that a gateway has for its answer.</param>
    Task<FoundGateway> FindAsync(IReadOnlyList<string> gateways, int patience, CancellationToken stop) => FindAsync(gateways, stop);

    /// <summary>A connection to a gateway that was found. Nothing is sent yet.</summary>
    IGatewayConnection Create(FoundGateway found);
}
