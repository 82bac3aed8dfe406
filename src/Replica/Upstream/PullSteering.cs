using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;

namespace Quicksilver.Replica;

/// <summary>
/// The pause and the pin that operators have set on the pull of a replica. Safe for concurrent use.
/// Invariant: each ends by a monotonic timer, and neither is stored, so a restart ends both.
/// </summary>
/// <param name="candidates">The gateways that the node can pull from now, best first.</param>
/// <param name="isDownstream">True for the gateway of a node that pulls from this one.</param>
internal sealed partial class PullSteering(
    Func<IReadOnlyList<string>> candidates, Func<string, bool> isDownstream, TimeProvider time, ILogger<PullSteering> logger) : IDisposable
{
    private const int MaxNameLength = 100;
    private const string ByTimer = "its time limit";

    private readonly Lock _gate = new();
    private volatile Active? _pause;
    private volatile Active? _pin;

    private long _pausedAt;
    private (long At, TimeSpan Lasted)? _resumed;

    private sealed record Active(PullOverride Shown, ITimer Timer);

    /// <summary>Null unless the pull is paused.</summary>
    public PullOverride? Paused => _pause?.Shown;

    /// <summary>Null if the node selects its source.</summary>
    public PullOverride? Pinned => _pin?.Shown;

    /// <summary>A pause has begun or ended. Raised under a lock, so that the order is kept: a handler must not block.</summary>
    public event Action<bool>? PauseChanged;

    /// <summary>The pinned gateway, or null at the end of a pin. Raised as <see cref="PauseChanged"/>.</summary>
    public event Action<string?>? PinChanged;

    /// <summary>As sessions name their gateways, best first.</summary>
    public string[] Candidates => [.. candidates().Select(gateway => GatewayAddress.Parse(gateway).ToString()).Distinct()];

    /// <summary>The pause as clients are told of it, without the name of the operator; null if there is none.</summary>
    public string? PauseNotice => Paused is { } pause ? $"an operator has paused the replication of this node until {SteeringText.Time(pause.Until)}" : null;

    /// <summary>
    /// True if a pause explains why the node lags: during it, and afterwards until the node has caught up, at most as long again. Otherwise all nodes of a
    /// region that is resumed would be not ready at the same moment.
    /// </summary>
    /// <param name="lag">Since the node was last caught up with the hub.</param>
    public bool Explains(TimeSpan? lag)
    {
        lock (_gate)
        {
            return _pause is not null || (_resumed is var (at, lasted) && time.GetElapsedTime(at) is var since && since < lasted && !(lag < since));
        }
    }

    /// <summary>Returns why it is refused, or null.</summary>
    public string? Pause(TimeSpan duration, string? by)
    {
        if (ProblemOf(duration) is { } problem)
        {
            return problem;
        }

        var pause = new PullOverride(NameOf(by), time.GetUtcNow() + duration, null);
        lock (_gate)
        {
            _pausedAt = _pause is null ? time.GetTimestamp() : _pausedAt;
            _pause?.Timer.Dispose();
            _pause = new(pause, time.CreateTimer(_ => EndPause(pause, ByTimer), null, duration, Timeout.InfiniteTimeSpan));
            PauseChanged?.Invoke(true);
        }

        LogPaused(pause.By, SteeringText.Time(pause.Until));
        return null;
    }

    public void Resume(string? by) => EndPause(Paused, NameOf(by));

    /// <param name="pause">Only this one ends: the timer of a pause that was replaced may still fire.</param>
    private void EndPause(PullOverride? pause, string by)
    {
        lock (_gate)
        {
            if (_pause is not { } active || !ReferenceEquals(active.Shown, pause))
            {
                return;
            }

            active.Timer.Dispose();
            _resumed = (time.GetTimestamp(), time.GetElapsedTime(_pausedAt));
            _pause = null;
            PauseChanged?.Invoke(false);
        }

        LogResumed(by);
    }

    /// <summary>Returns why it is refused, or null.</summary>
    public string? Pin(string? source, TimeSpan duration, string? by)
    {
        if (ProblemOf(duration) is { } problem)
        {
            return problem;
        }

        var known = Candidates;
        var wanted = GatewayAddress.TryParse(source, out var address) ? address.ToString() : null;
        if (Array.Find(known, gateway => gateway.Equals(wanted, StringComparison.OrdinalIgnoreCase)) is not { } found)
        {
            return $"The source is not one of its candidates: {string.Join(", ", known)}. Name one of them, or add the gateway to Quicksilver:Upstreams.";
        }

        if (isDownstream(found))
        {
            return $"{found} replicates from this node, so that would be a replication loop. Pin that node to another source first.";
        }

        var pin = new PullOverride(NameOf(by), time.GetUtcNow() + duration, found);
        lock (_gate)
        {
            _pin?.Timer.Dispose();
            _pin = new(pin, time.CreateTimer(_ => EndPin(pin, ByTimer), null, duration, Timeout.InfiniteTimeSpan));
            PinChanged?.Invoke(found);
        }

        LogPinned(found, pin.By, SteeringText.Time(pin.Until));
        return null;
    }

    public void Unpin(string? by) => EndPin(Pinned, NameOf(by));

    private void EndPin(PullOverride? pin, string by)
    {
        lock (_gate)
        {
            if (_pin is not { } active || !ReferenceEquals(active.Shown, pin))
            {
                return;
            }

            active.Timer.Dispose();
            _pin = null;
            PinChanged?.Invoke(null);
        }

        LogUnpinned(by);
    }

    private static string? ProblemOf(TimeSpan duration) => duration >= TimeSpan.FromSeconds(1) && duration <= PullOverride.MaxDuration
        ? null
        : $"The duration must be 1s to {Durations.Format(PullOverride.MaxDuration)}. Repeat the command before the end to extend it.";

    /// <summary>Operators see it in terminals and logs.</summary>
    private static string NameOf(string? by) =>
        string.IsNullOrWhiteSpace(by) ? "unknown" : new([.. by.Take(MaxNameLength).Select(letter => char.IsControl(letter) ? ' ' : letter)]);

    public void Dispose()
    {
        lock (_gate)
        {
            _pause?.Timer.Dispose();
            _pin?.Timer.Dispose();
        }
    }

    [LoggerMessage(1, LogLevel.Warning, "Replication paused by {By} until {Until}; reads and writes continue. To end the pause, run 'qs replication resume'")]
    private partial void LogPaused(string by, string until);

    [LoggerMessage(2, LogLevel.Information, "Pause of replication ended by {By}")]
    private partial void LogResumed(string by);

    [LoggerMessage(3, LogLevel.Warning, "Replication pinned to {Source} by {By} until {Until}; this node does not fail over. See docs/troubleshooting.md#replication-is-paused-or-pinned")]
    private partial void LogPinned(string source, string by, string until);

    [LoggerMessage(4, LogLevel.Information, "Pin of the upstream ended by {By}")]
    private partial void LogUnpinned(string by);
}
