using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using Microsoft.Extensions.Logging;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>
/// Decides when this member is a candidate other than by its election timer: at once if the leader has resigned or its process has ended, and not at all while it
/// abstains. A leader that only falls silent is replaced by the timer. Safe for concurrent use.
/// </summary>
internal sealed partial class Failover(HubCluster cluster, RaftNetwork network, TimeProvider time, ILogger logger) : IAsyncDisposable
{
    /// <summary>Longer than an election by the timers takes.</summary>
    private static readonly TimeSpan AbstainLimit = TimeSpan.FromSeconds(2);

    /// <summary>For the other followers to find out that the leader is gone.</summary>
    private static readonly TimeSpan FirstTurn = TimeSpan.FromMilliseconds(5);

    /// <summary>Between the turns of two members, besides round trips: what an election needs for two fsyncs and new connections.</summary>
    private static readonly TimeSpan Turn = TimeSpan.FromMilliseconds(60);

    private const int TurnsPerMember = 3;

    /// <summary>Rounds of replication that a new leader starts without a pause.</summary>
    private const int FirstRounds = 4;

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _changingRole = new(1);
    private readonly CancellationTokenSource _stop = new();
    private TaskCompletionSource _leaderChanged = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _replacing = Task.CompletedTask;
    private Task _abstaining = Task.CompletedTask;
    private Task _restarting = Task.CompletedTask;
    private bool _isRetired;

    /// <summary>True while this member leaves elections to the others. It votes all the same.</summary>
    public bool Abstains
    {
        get
        {
            lock (_gate)
            {
                return _isRetired || !_abstaining.IsCompleted;
            }
        }
    }

    public void OnLeaderChanged(bool isElected)
    {
        Interlocked.Exchange(ref _leaderChanged, new(TaskCreationOptions.RunContinuationsAsynchronously)).TrySetResult();
        lock (_gate)
        {
            if (isElected && !_stop.IsCancellationRequested)
            {
                _replacing = Task.WhenAll(_replacing, RunAsync(CommitFirstEntryAsync));
            }
        }
    }

    /// <summary>
    /// A new leader takes writes when an entry of its term is committed. Its first round only finds the ends of the followers' logs, and the library would wait for the
    /// next heartbeat after it.
    /// </summary>
    private async Task CommitFirstEntryAsync()
    {
        try
        {
            for (var round = 0; round < FirstRounds && cluster.Leading.IsCancellationRequested; round++)
            {
                await cluster.ForceReplicationAsync(_stop.Token).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is NotLeaderException or OperationCanceledException)
        {
            // The leadership has ended already.
        }
    }

    /// <summary>The connection of a leader has ended. That happens when it resigns and when its process ends, but also after a fault of the network.</summary>
    public void OnLeaderClosed(ClusterMemberId sender)
    {
        lock (_gate)
        {
            if (!_stop.IsCancellationRequested && cluster.Leader is { IsRemote: true } leader && leader.Id == sender)
            {
                _replacing = Task.WhenAll(_replacing, RunAsync(() => ReplaceAsync(leader)));
            }
        }
    }

    /// <summary>
    /// The followers take turns in the order of their names, because two candidates at once would split the vote. One whose log is too short loses its pre-vote.
    /// If the leader is alive after all, every pre-vote is lost, and no term changes.
    /// </summary>
    private async Task ReplaceAsync(RaftPeer leader)
    {
        var requests = cluster.LeaderRequests;
        bool IsLeaderless() => cluster.LeaderRequests == requests && cluster.Leader is not { IsRemote: false };
        if (await leader.ProbeAsync(_stop.Token).ConfigureAwait(false) is true || !IsLeaderless())
        {
            return;
        }

        cluster.ForgetLeader();
        var heirs = cluster.Members.Where(peer => peer != leader).OrderBy(peer => peer.Member.Node.Value, StringComparer.Ordinal).ToList();
        var rank = heirs.FindIndex(peer => !peer.IsRemote);
        var turn = Turn + (4 * network.RoundTrip);
        for (var round = 0; round < TurnsPerMember && rank >= 0; round++)
        {
            await Task.Delay(round == 0 ? FirstTurn + (rank * turn) : heirs.Count * turn, time, _stop.Token).ConfigureAwait(false);
            await ChangeRoleAsync(async () =>
            {
                if (!Abstains && cluster.Ballots.IsQuietFor(turn) && IsLeaderless() && await cluster.EnableStandbyModeAsync(_stop.Token).ConfigureAwait(false))
                {
                    await cluster.ResumeAsCandidateAsync(_stop.Token).ConfigureAwait(false);
                }
            }).ConfigureAwait(false);
        }
    }

    /// <summary>Leaves the next election to the others: until another member than <paramref name="present"/> leads, at most 2 s.</summary>
    public void Abstain(NodeId present)
    {
        lock (_gate)
        {
            if (!_stop.IsCancellationRequested && _abstaining.IsCompleted)
            {
                _abstaining = RunAsync(() => AbstainAsync(present));
            }
        }
    }

    private async Task AbstainAsync(NodeId present)
    {
        await ChangeRoleAsync(StandByAsync).ConfigureAwait(false);
        await AwaitSuccessorAsync(present, AbstainLimit, _stop.Token).ConfigureAwait(false);
        await ChangeRoleAsync(ResumeAsync).ConfigureAwait(false);
    }

    /// <summary>This member is about to stop, and must not be elected any more.</summary>
    public Task RetireAsync()
    {
        lock (_gate)
        {
            _isRetired = true;
        }

        return ChangeRoleAsync(StandByAsync);
    }

    /// <summary>Returns when another member than <paramref name="present"/> leads, or the time is over.</summary>
    public async Task AwaitSuccessorAsync(NodeId present, TimeSpan limit, CancellationToken cancellation)
    {
        using var over = new CancellationTokenSource(limit, time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(over.Token, cancellation);
        while (!end.IsCancellationRequested && Volatile.Read(ref _leaderChanged).Task is var changed && (cluster.Leader?.Member.Node ?? present) == present)
        {
            await changed.WaitAsync(end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Makes this member a follower with a running election timer, whatever its role in the library is.</summary>
    public void RestartTimer()
    {
        lock (_gate)
        {
            if (!_stop.IsCancellationRequested && _restarting.IsCompleted && !Abstains)
            {
                _restarting = RunAsync(() => ChangeRoleAsync(async () =>
                {
                    await StandByAsync().ConfigureAwait(false);
                    await ResumeAsync().ConfigureAwait(false);
                }));
            }
        }
    }

    private async Task StandByAsync()
    {
        // Standby mode alone would end a leadership too, but the library would still name this member as the leader.
        await cluster.StepDownAsync(_stop.Token).ConfigureAwait(false);
        await cluster.EnableStandbyModeAsync(_stop.Token).ConfigureAwait(false);
    }

    private async Task ResumeAsync()
    {
        if (!Volatile.Read(ref _isRetired))
        {
            await cluster.RevertToNormalModeAsync(_stop.Token).ConfigureAwait(false);
        }
    }

    private async Task ChangeRoleAsync(Func<Task> change)
    {
        await _changingRole.WaitAsync(_stop.Token).ConfigureAwait(false);
        try
        {
            await change().ConfigureAwait(false);
        }
        finally
        {
            _changingRole.Release();
        }
    }

    /// <summary>A change of role may wait for a disk, so it never runs on the caller's thread. If it fails, the timers elect a leader a little later.</summary>
    private async Task RunAsync(Func<Task> work)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            await work().ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (!_stop.IsCancellationRequested)
            {
                LogRoleChangeFailed(e.Message);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        Task running;
        lock (_gate)
        {
            running = Task.WhenAll(_replacing, _abstaining, _restarting);
        }

        await running.ConfigureAwait(false);
        _changingRole.Dispose();
        _stop.Dispose();
    }

    [LoggerMessage(3, LogLevel.Warning, "Changing the Raft role failed: {Why}. If 'qs hub transfer' had no effect, repeat it")]
    private partial void LogRoleChangeFailed(string why);
}
