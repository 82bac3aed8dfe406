using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text.Json;

namespace Quicksilver.Configuration;

/// <summary>The state that a <see cref="SecondStream"/> adds changes to. Safe for concurrent use.</summary>
internal interface IFollowedState
{
    /// <summary>Of the newest revision that either stream has applied.</summary>
    (string Cursor, long Revision) Position { get; }

    /// <summary>Applies a line unless the first stream has done so, or <paramref name="closed"/> is cancelled.</summary>
    /// <param name="endpoint">The offset of the stream's endpoint in the connection string.</param>
    void ApplyFromSecond(WatchLine line, int endpoint, CancellationToken closed);

    /// <summary>Hands the applied revisions to the application.</summary>
    void Publish();
}

/// <summary>
/// A watch at another node than that of the first stream, so that a change arrives while one node hangs or lags
/// (docs/internals/design/readers.md). It never loads, moves to a ring or follows a restore. Only the follower's loop opens and closes it.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "Close cancels and disposes the token source.")]
internal sealed class SecondStream(SourcePlan plan, IFollowedState state)
{
    /// <summary>After this many nodes that were of no use, at each endpoint, the next attempts are a minute apart.</summary>
    private const int QuickAttempts = 3;

    private static readonly TimeSpan s_connectLimit = TimeSpan.FromSeconds(5);

    private readonly NodeAccess _access = new(plan);
    private CancellationTokenSource? _open;
    private volatile Run? _run;

    private enum Ending
    {
        /// <summary>The node cannot be reached, or has ended the stream. It may be back soon.</summary>
        Lost,

        /// <summary>It is the node of the first stream, has another ring or history, or refuses a second stream.</summary>
        Unsuitable,
    }

    /// <summary>True while it follows a node that has not said that it may lack changes.</summary>
    public bool IsCurrent => _run is { IsCurrent: true };

    /// <summary>Replaces the stream with one that avoids the node of the first stream.</summary>
    /// <param name="node">Null for a node of version 0.4 or older, which does not name itself.</param>
    public void Open(int firstEndpoint, string? node, CancellationToken stop)
    {
        Close();
        var count = plan.Connection.Endpoints.Length;
        if (!plan.HasSecondNode || (count == 1 && node is null))
        {
            return;
        }

        // One address may lead to several nodes.
        int[] endpoints = [.. Enumerable.Range(1, Math.Max(1, count - 1)).Select(step => (firstEndpoint + step) % count)];
        _open = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var run = _run = new(node, _open.Token);
        _ = Task.Run(() => RunAsync(run, endpoints), CancellationToken.None);
    }

    /// <summary>The stream applies no line after this, unless it is in <see cref="IFollowedState.ApplyFromSecond"/> already.</summary>
    public void Close()
    {
        _open?.Cancel();
        _open?.Dispose();
        (_open, _run) = (null, null);
    }

    private async Task RunAsync(Run run, int[] endpoints)
    {
        for (var (attempt, unsuitable) = (0, 0); !run.Closed.IsCancellationRequested; attempt++)
        {
            var ending = await FollowAsync(run, endpoints[attempt % endpoints.Length]).ConfigureAwait(false);
            run.IsCurrent = false;
            unsuitable = ending == Ending.Unsuitable ? unsuitable + 1 : 0;
            var pause = unsuitable >= QuickAttempts * endpoints.Length ? 60_000 : 100 << Math.Min(run.Failures++ / endpoints.Length, 5);
            await Task.Delay(TimeSpan.FromMilliseconds(RandomNumberGenerator.GetInt32(pause / 2, pause + 1)), plan.Time, run.Closed)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<Ending> FollowAsync(Run run, int endpoint)
    {
        using var silence = new CancellationTokenSource(s_connectLimit, plan.Time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(silence.Token, run.Closed);
        try
        {
            using var node = _access.Open(plan.Connection.Endpoints[endpoint]);
            using var response = await node.WatchAsync(state.Position.Cursor, isSecond: true, stop.Token).ConfigureAwait(false);
            if (run.FirstNode is not null && NodeClient.NodeOf(response) == run.FirstNode)
            {
                return Ending.Unsuitable;
            }

            using var reader = new StreamReader(await response.Content.ReadAsStreamAsync(stop.Token).ConfigureAwait(false));
            for (var lines = 1; ; lines++)
            {
                silence.CancelAfter(KeyspaceFollower.SilenceLimit);
                var next = reader.ReadLineAsync(stop.Token);
                if (!next.IsCompleted || lines % KeyspaceFollower.MaxBatchedRevisions == 0)
                {
                    state.Publish();
                }

                if (await next.ConfigureAwait(false) is not { } text)
                {
                    return Ending.Lost;
                }

                using var json = JsonDocument.Parse(text.Length == 0 ? "{}" : text);
                if (json.RootElement.TryGetProperty("end", out _) || json.RootElement.TryGetProperty("moved", out _))
                {
                    return Ending.Unsuitable;
                }

                (run.IsCurrent, run.Failures) = (WatchLine.StalenessOf(json.RootElement) is null, 0);
                if (json.RootElement.TryGetProperty("changes", out _) && new WatchLine(json.RootElement) is var line
                    && line.Revision > state.Position.Revision)
                {
                    await line.FetchLargeValuesAsync(node, silence, stop.Token).ConfigureAwait(false);
                    state.ApplyFromSecond(line, endpoint, run.Closed);
                }
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The first stream logs a fault that all nodes have.
            return e is RefusedException { Status: < System.Net.HttpStatusCode.InternalServerError } ? Ending.Unsuitable : Ending.Lost;
        }
        finally
        {
            state.Publish();
        }
    }

    private sealed class Run(string? firstNode, CancellationToken closed)
    {
        private volatile bool _isCurrent;

        public string? FirstNode => firstNode;

        public CancellationToken Closed => closed;

        public int Failures { get; set; }

        public bool IsCurrent { get => _isCurrent; set => _isCurrent = value; }
    }
}
