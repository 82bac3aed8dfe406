using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Replication;

namespace Quicksilver.Hosting;

/// <summary>
/// The upstream as the replicator gets it under <see cref="PullSteering"/>. To the replicator a pause is a lost connection, from which it resumes as from any
/// other. The link itself stays, so writes and reads that need the hub pass. One caller at a time may connect.
/// </summary>
internal sealed class SteeredUpstream(NodeId self, UpstreamLink link, PullSteering steering, ReplicaLogClock clock, TimeProvider time) : IUpstream, IDisposable
{
    /// <summary>Between two questions to the upstream during a pause.</summary>
    private static readonly TimeSpan AskPeriod = TimeSpan.FromSeconds(1);

    /// <summary>For the link to notice that its session was dropped.</summary>
    private static readonly TimeSpan DropPause = TimeSpan.FromMilliseconds(20);

    /// <summary>The age that a paused source counts as for the choice among sources: stale at once, whatever the settings.</summary>
    private static readonly TimeSpan AgeOfPaused = TimeSpan.FromDays(365);

    private volatile UpstreamConnection? _given;
    private volatile NodeId[] _pausedPath = [];
    private CancellationTokenSource? _lost;

    /// <summary>Runs repeatedly during a pause, for what must not wait for its end.</summary>
    public Func<LinkSession, CancellationToken, Task>? WhilePaused { get; set; }

    /// <summary>The path to the hub that writes take during a pause, so that no node on it pulls from this one; else null.</summary>
    public NodeId[]? PausedPath => steering.Paused is null ? null : _pausedPath;

    /// <summary>Also those that a pin rules out: with no other source, the replicator would stop for good at a pinned one that is wrong.</summary>
    public int Others => link.Others;

    /// <inheritdoc/>
    public async ValueTask<UpstreamConnection> ConnectAsync(CancellationToken cancellation)
    {
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            var connection = await link.ConnectAsync(cancellation).ConfigureAwait(false);
            var changed = steering.Changed;
            var session = link.Session is { } current && current.Lost == connection.Lost ? current : null;
            if (steering.Excludes(connection.Gateway))
            {
                link.Drop(session);
                await Task.Delay(DropPause, time, cancellation).ConfigureAwait(false);
            }
            else if (steering.Paused is not null)
            {
                using var ended = CancellationTokenSource.CreateLinkedTokenSource(changed, cancellation);
                await AskAsync(connection, session, ended.Token).ConfigureAwait(false);
                await Task.Delay(AskPeriod, time, ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            else
            {
                _lost?.Dispose();
                _lost = CancellationTokenSource.CreateLinkedTokenSource(connection.Lost, changed);
                (_given, _pausedPath) = (connection, []);
                return connection with { Lost = _lost.Token };
            }
        }
    }

    /// <summary>Learns what pages would tell. Without it the link would take its source for stale, and the node would not know how far it lags.</summary>
    private async Task AskAsync(UpstreamConnection connection, LinkSession? session, CancellationToken cancellation)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(connection.Lost, cancellation);
        try
        {
            var seen = await connection.Source.DescribeAsync(ended.Token).ConfigureAwait(false);
            link.Heard(connection, seen.Age, seen.Position);
            clock.Hear(clock.Now, seen.Position.Revision, time.GetTimestamp());
            _pausedPath = seen.Path.Contains(self) ? [] : seen.Path;
            if (session is not null && WhilePaused is { } work)
            {
                await work(session, ended.Token).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // It is asked again, and the heartbeat finds out whether the link is lost.
        }
    }

    /// <inheritdoc/>
    public void Leave(UpstreamConnection connection, SourceFault fault, string why) =>
        link.Leave(_given is { } given && ReferenceEquals(given.Source, connection.Source) ? given : connection, fault, why);

    /// <inheritdoc/>
    public void Heard(UpstreamConnection connection, TimeSpan? age, LogPosition position) =>
        link.Heard(connection, connection.Source is GrainLogSource { IsPaused: true } ? AgeOfPaused : age, position);

    public void Dispose() => _lost?.Dispose();
}
