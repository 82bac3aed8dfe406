using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text.Json;
using Quicksilver.Core;

namespace Quicksilver.Configuration;

/// <summary>
/// A watch at another node than that of the first stream, so that a change arrives while one node hangs or lags
/// (docs/internals/design/readers.md). It never loads, moves to a ring or follows a restore. Only the follower's loop opens and closes it.
/// </summary>
/// <param name="onAhead">Gets the offset of this stream's endpoint, when the first stream has lagged for <see cref="LagLimit"/>.</param>
[SuppressMessage("Design", "CA1001", Justification = "Close cancels and disposes the token source.")]
internal sealed class SecondStream(SourcePlan plan, FollowedState state, Action<int> onAhead)
{
    internal static readonly TimeSpan LagLimit = TimeSpan.FromSeconds(1);

    /// <summary>After this many nodes that were of no use, at each endpoint, the next attempts are a minute apart.</summary>
    private const int QuickAttempts = 3;

    private static readonly TimeSpan s_connectLimit = TimeSpan.FromSeconds(5);

    /// <summary>A change from another region waits this long for the first stream, so that the first node is rarely asked.</summary>
    private static readonly TimeSpan s_headStart = TimeSpan.FromMilliseconds(250);

    /// <summary>A first node that does not say in this time whether it is paused counts as hanging.</summary>
    private static readonly TimeSpan s_answerLimit = TimeSpan.FromSeconds(2);

    private readonly NodeAccess _access = new(plan);
    private CancellationTokenSource? _open;
    private volatile Run? _run;
    private int _isTimingLag;

    private enum Standing
    {
        /// <summary>The node cannot be reached, has ended the stream, or says that it may lack changes. It may be back soon.</summary>
        Lost,

        /// <summary>It is the node of the first stream, has another ring or history, refuses a second stream, or would undo a pause.</summary>
        Unsuitable,

        Current,
    }

    /// <summary>True while it follows a node that has not said that it may lack changes.</summary>
    public bool IsCurrent => _run is { Standing: Standing.Current };

    /// <summary>True if the node of the first stream may be the only one that works.</summary>
    public bool IsLost => _run is { Standing: Standing.Lost };

    /// <summary>The first stream follows a node. This stream stays where it is if that is another node, and otherwise looks for one.</summary>
    /// <param name="watch">The response of the first stream.</param>
    public void Open(int firstEndpoint, HttpResponseMessage watch, CancellationToken stop)
    {
        var first = Place.Of(firstEndpoint, watch);
        if (_run is { Standing: Standing.Current, Own: { } own } kept && kept.Epoch == state.Position.Epoch && !own.IsSameNode(first))
        {
            kept.First = first;
            return;
        }

        Close();
        if (plan.HasSecondNode && (plan.Connection.Endpoints.Length > 1 || first.Node is not null))
        {
            _open = CancellationTokenSource.CreateLinkedTokenSource(stop);
            var run = _run = new(state.Position.Epoch, _open.Token) { First = first };
            _ = Task.Run(() => RunAsync(run), CancellationToken.None);
        }
    }

    public void Close()
    {
        _open?.Cancel();
        _open?.Dispose();
        (_open, _run) = (null, null);
    }

    private async Task RunAsync(Run run)
    {
        // One address may lead to several nodes.
        var count = plan.Connection.Endpoints.Length;
        var others = Math.Max(1, count - 1);
        for (var (attempt, unsuitable) = (0, 0); !run.Closed.IsCancellationRequested; attempt++)
        {
            run.Standing = await FollowAsync(run, (run.First.Endpoint + 1 + (attempt % others)) % count).ConfigureAwait(false);
            unsuitable = run.Standing == Standing.Unsuitable ? unsuitable + 1 : 0;
            var pause = unsuitable >= QuickAttempts * others ? 60_000 : 100 << Math.Min(run.Failures++ / others, 5);
            await Task.Delay(TimeSpan.FromMilliseconds(RandomNumberGenerator.GetInt32(pause / 2, pause + 1)), plan.Time, run.Closed)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<Standing> FollowAsync(Run run, int endpoint)
    {
        using var silence = new CancellationTokenSource(s_connectLimit, plan.Time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(silence.Token, run.Closed);
        try
        {
            using var node = _access.Open(plan.Connection.Endpoints[endpoint]);
            using var response = await node.WatchAsync(state.Position.Cursor, isSecond: true, stop.Token).ConfigureAwait(false);
            if ((run.Own = Place.Of(endpoint, response)).IsSameNode(run.First))
            {
                return Standing.Unsuitable;
            }

            using var reader = new StreamReader(await response.Content.ReadAsStreamAsync(stop.Token).ConfigureAwait(false));
            while (true)
            {
                silence.CancelAfter(KeyspaceFollower.SilenceLimit);
                var next = reader.ReadLineAsync(stop.Token);
                if (!next.IsCompleted || state.IsBatchFull)
                {
                    state.Publish();
                }

                if (await next.ConfigureAwait(false) is not { } text)
                {
                    return Standing.Lost;
                }

                using var json = JsonDocument.Parse(text.Length == 0 ? "{}" : text);
                if (json.RootElement.TryGetProperty("end", out _) || json.RootElement.TryGetProperty("moved", out _))
                {
                    return Standing.Unsuitable;
                }

                (run.Standing, run.Failures) = (WatchLine.StalenessOf(json.RootElement) is null ? Standing.Current : Standing.Lost, 0);
                if (json.RootElement.TryGetProperty("changes", out _) && new WatchLine(json.RootElement) is var line
                    && line.Revision > state.Position.Revision)
                {
                    if (run.Own.Region != run.First.Region && await IsKeptAwayAsync(line, run, stop.Token).ConfigureAwait(false))
                    {
                        return Standing.Unsuitable;
                    }

                    if (line.FindLeftOut() is [_, ..] rows)
                    {
                        line.AddLargeValues(await node.FetchAsync(rows, line.Revision, silence, stop.Token).ConfigureAwait(false));
                    }

                    if (state.ApplyFromSecond(line, run.Epoch) && Interlocked.Exchange(ref _isTimingLag, 1) == 0)
                    {
                        _ = TimeLagAsync(line.Revision, endpoint, run.Closed);
                    }
                }
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The first stream logs a fault that all nodes have.
            return e is RefusedException { Status: < System.Net.HttpStatusCode.InternalServerError } ? Standing.Unsuitable : Standing.Lost;
        }
        finally
        {
            state.Publish();
        }
    }

    /// <summary>True if the first node lacks a change because an operator has paused it.</summary>
    private async Task<bool> IsKeptAwayAsync(WatchLine line, Run run, CancellationToken stop)
    {
        state.Publish();
        await Task.Delay(s_headStart, plan.Time, stop).ConfigureAwait(false);
        if (line.Revision <= state.Position.Revision)
        {
            return false;
        }

        var first = run.First;
        using var limit = new CancellationTokenSource(s_answerLimit, plan.Time);
        using var asking = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, stop);
        try
        {
            using var node = _access.Open(plan.Connection.Endpoints[first.Endpoint]);
            return first.IsPaused = await node.IsPausedAsync(asking.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException && !stop.IsCancellationRequested)
        {
            // A node that was paused counts as paused until it says otherwise, or until the first stream leaves it.
            return first.IsPaused;
        }
    }

    private async Task TimeLagAsync(long revision, int endpoint, CancellationToken closed)
    {
        await Task.Delay(LagLimit, plan.Time, closed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!closed.IsCancellationRequested && state.FirstRevision < revision)
        {
            onAhead(endpoint);
        }

        Volatile.Write(ref _isTimingLag, 0);
    }

    /// <param name="Endpoint">An offset in the connection string.</param>
    private sealed record Place(int Endpoint, string? Node, string? Region)
    {
        /// <summary>What the node has said last.</summary>
        public bool IsPaused { get; set; }

        public static Place Of(int endpoint, HttpResponseMessage watch) =>
            new(endpoint, NodeClient.NodeOf(watch), NodeClient.RegionOf(watch)) { IsPaused = watch.Headers.Contains(WatchHeaders.Paused) };

        public bool IsSameNode(Place other) => Node is null && other.Node is null ? Endpoint == other.Endpoint : Node == other.Node;
    }

    private sealed class Run(int epoch, CancellationToken closed)
    {
        private volatile Standing _standing;
        private volatile Place? _first;

        public int Epoch => epoch;

        public CancellationToken Closed => closed;

        public int Failures { get; set; }

        /// <summary>Is set before <see cref="Standing"/>.</summary>
        public Place? Own { get; set; }

        public Place First { get => _first!; set => _first = value; }

        public Standing Standing { get => _standing; set => _standing = value; }
    }
}
