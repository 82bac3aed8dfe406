using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Loads the keys of a table, of settings or of flags, and follows their changes at two nodes. It gives its reader whole revisions.
/// No failure ends it, and none takes a state away. <see cref="FollowerStateMachine"/> decides; this type makes the requests and waits.
/// Any thread may read its properties.
/// </summary>
internal sealed class Follower(ReaderConnection origin, string keyspace, WatchPrefixes prefixes, IReader reader)
{
    /// <summary>A follower of <see cref="Substitute"/> looks for its own keyspace this often.</summary>
    private static readonly TimeSpan s_substitutePeriod = TimeSpan.FromMinutes(1);

    private readonly FollowerStateMachine _machine = new(new(RandomNumberGenerator.GetInt32(int.MaxValue)));
    private readonly TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _gate = new();
    private WatchCursor _published;
    private volatile string? _problem = "No node has answered yet.";
    private volatile bool _isSubstituted;
    private volatile bool _hasEnded;
    private volatile ReaderConnection? _narrowed;

    // Of the loop.
    private IFollowedRows? _rows;

    /// <summary>The keyspace that is read while the follower's own does not exist; null for none.</summary>
    public string? Substitute { get; init; }

    /// <summary>True if the follower leaves out the addresses whose nodes do not hold its keyspace.</summary>
    public bool SeeksHolder { get; init; }

    /// <summary>The connection that is used now.</summary>
    public ReaderConnection Connection => _narrowed ?? origin;

    /// <summary>The keyspace that is read now.</summary>
    public KeyspaceClient Keyspace => Connection.Keyspace(_isSubstituted ? Substitute! : keyspace);

    /// <summary>Requests for the same keys, which do not disturb those of the loop.</summary>
    public WatchRequests Requests => new(Keyspace, prefixes) { FirstRead = ReadOptions.Eventual };

    /// <inheritdoc cref="FollowerStateMachine.Problem"/>
    public string? Problem => Outage ?? _problem;

    /// <summary>Null while the follower is connected to a node.</summary>
    public string? Outage =>
        Connection.Link is { Current: null } link ? $"It is not connected to a node. {link.Outage ?? _problem}".TrimEnd() : null;

    /// <summary>Completes when a start need not wait any longer: no address answers, or a node keeps refusing or failing.</summary>
    public Task Failed => Task.WhenAny(_failed.Task, Connection.Link.Unreachable ?? _failed.Task);

    public bool HasEnded => _hasEnded;

    /// <summary>The cursor of the last publication that the reader has finished with; the default before the first.</summary>
    public WatchCursor Published
    {
        get
        {
            lock (_gate)
            {
                return _published;
            }
        }
    }

    private TimeProvider Time => Connection.Client.Requests.Time;

    /// <summary>The reader has a cache file. To be called before <see cref="RunAsync"/>.</summary>
    /// <param name="rows">Exactly the rows at that cursor; null if they must be loaded.</param>
    public void StartAt(WatchCursor cached, IFollowedRows? rows)
    {
        _rows = rows;
        _machine.StartAt(cached, hasRows: rows is not null);
    }

    /// <summary>Ends when it is stopped, or when the connection is disposed. Never throws.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested && !Connection.Client.Requests.IsClosed)
        {
            // It ends the requests that a failed attempt leaves behind.
            using var attempt = CancellationTokenSource.CreateLinkedTokenSource(stop);
            FollowerPause pause = default;
            try
            {
                await AttemptAsync(attempt.Token).ConfigureAwait(false);
            }
            catch (Exception) when (stop.IsCancellationRequested || Connection.Client.Requests.IsClosed)
            {
                break;
            }
            catch (Exception e)
            {
                pause = _machine.OnError(e, reader.OnFailed(e));
                DropUselessRows();
                ShowProblem();

                // One error may only mean that the rows must be loaded, which a start should wait for.
                if (_machine.Failures > 1)
                {
                    _failed.TrySetResult();
                }
            }

            await attempt.CancelAsync().ConfigureAwait(false);
            await PauseAsync(pause, stop).ConfigureAwait(false);
        }

        _rows?.Dispose();
        (_rows, _hasEnded) = (null, true);
    }

    private async Task AttemptAsync(CancellationToken stop)
    {
        var (requests, head, answer) = await BeginAsync(stop).ConfigureAwait(false);
        reader.OnAnswered(answer.Context);
        var step = _machine.OnBegun(head, answer.Staleness);
        DropUselessRows();
        if (step == BeginStep.OfferCursor)
        {
            var served = _machine.Served;
            _machine.OnOffered((await requests.AskAsync(served.Keyspace, served.Cluster, served.Position, TimeSpan.Zero, stop).ConfigureAwait(false)).Status);
            await Task.Delay(WatchRequests.LagWait, Time, stop).ConfigureAwait(false);
            return;
        }

        var fetcher = new RowFetcher(requests, _rows ??= reader.NewRows(head), stop);
        if (step == BeginStep.Load)
        {
            var (oldest, newest) = await fetcher.LoadAsync(head).ConfigureAwait(false);
            _machine.OnLoaded(oldest, newest);
        }

        while (await FollowAsync(requests, fetcher, stop).ConfigureAwait(false) is { } moved)
        {
            var difference = _machine.IsWhole ? await fetcher.FindDifferenceAsync(moved).ConfigureAwait(false) : null;
            _machine.OnMoving();
            if (difference is not var (changes, cursor, context))
            {
                // Nodes of several regions behind one address never agree on the copy.
                await Task.Delay(WatchRequests.LagWait, Time, stop).ConfigureAwait(false);
                return;
            }

            reader.OnAnswered(context);
            _rows.Apply(changes, endsRevision: true);
            _machine.OnMoved(cursor);
        }
    }

    private async Task<(WatchRequests Requests, WatchCursor Head, WatchAnswer Answer)> BeginAsync(CancellationToken stop)
    {
        try
        {
            return await BeginAtAsync(keyspace).ConfigureAwait(false);
        }
        catch (QuicksilverException e) when (Substitute is not null && e.Code is QuicksilverErrorCode.KeyspaceNotFound or QuicksilverErrorCode.AccessDenied)
        {
            return await BeginAtAsync(Substitute).ConfigureAwait(false);
        }
        catch (QuicksilverException e)
            when (SeeksHolder && e.Code == QuicksilverErrorCode.KeyspaceNotHeld && Connection.Link.Current is { } node)
        {
            // After the last address, the next attempt starts at the first one again.
            if ((_narrowed = Connection.Without(node.Gateway)) is null)
            {
                throw;
            }

            return await BeginAsync(stop).ConfigureAwait(false);
        }

        async Task<(WatchRequests, WatchCursor, WatchAnswer)> BeginAtAsync(string name)
        {
            var requests = Requests with
            {
                Keyspace = Connection.Keyspace(name), TwoNodes = Connection.Link is LinkPair pair ? new(pair) : null, Trouble = OnTrouble,
            };
            var (head, answer) = await requests.BeginAsync(stop).ConfigureAwait(false);
            _isSubstituted = name != keyspace;
            return (requests, head, answer);
        }
    }

    /// <summary>Follows one copy. Returns the move to another one, or null if the follower is to begin again.</summary>
    private async Task<WatchMoved?> FollowAsync(WatchRequests requests, RowFetcher fetcher, CancellationToken stop)
    {
        using var feed = new ChangeFeed(requests, _machine.Cursor, stop);
        for (var began = Time.GetTimestamp(); !_isSubstituted || Time.GetElapsedTime(began) < s_substitutePeriod;)
        {
            await PublishAsync(stop).ConfigureAwait(false);
            var cursor = _machine.Cursor;
            var answer = await feed.NextAsync(cursor, _machine.Wait).ConfigureAwait(false);
            List<WatchAnswer>? pages = null;
            if (answer.Rest.Length > 0)
            {
                (answer, pages) = await PagedRevision.ReadAsync(requests, cursor, answer.Rest, _rows!.Reserve, stop).ConfigureAwait(false);
            }

            if (await requests.FindMoveAsync(answer, cursor, isNamed: true, stop).ConfigureAwait(false) is { } moved)
            {
                return moved;
            }

            await requests.OnRead(cursor.Keyspace, answer.Status == ReadStatus.Ok ? answer.Context : throw requests.ErrorOf(answer)).ConfigureAwait(false);
            reader.OnAnswered(answer.Context);
            _machine.OnAnswer(answer);
            if (pages is [_, ..])
            {
                await ApplyPagesAsync(pages, fetcher).ConfigureAwait(false);
            }
            else
            {
                await ApplyAsync(answer, fetcher, stop).ConfigureAwait(false);
            }

            if (_machine.IsFollowing)
            {
                // A change is published at its own revision, which a table of a staged keyspace keeps showing.
                await PublishAsync(stop).ConfigureAwait(false);
            }

            _machine.OnReached(answer.To.Revision);
        }

        await PublishAsync(stop).ConfigureAwait(false);
        return null;
    }

    private async ValueTask ApplyAsync(WatchAnswer answer, RowFetcher fetcher, CancellationToken stop)
    {
        for (var changes = answer.Changes.Memory; RowBlock.TryTakeRevision(ref changes, out var revision, out var block);)
        {
            if (!block.IsWhole)
            {
                // A kill switch must not wait for a large value that was written after it.
                await PublishAsync(stop).ConfigureAwait(false);
                block = await fetcher.CompleteAsync(block, _machine.Cursor with { Position = answer.Context.Position }).ConfigureAwait(false);
            }

            _machine.OnApplying(revision);
            _rows!.Apply(block, endsRevision: true);
            _machine.OnApplied();
        }
    }

    private async ValueTask ApplyPagesAsync(List<WatchAnswer> pages, RowFetcher fetcher)
    {
        for (var i = 0; i < pages.Count; i++)
        {
            var (changes, seenAt) = (pages[i].Changes.Memory, _machine.Cursor with { Position = pages[i].Context.Position });
            RowBlock.TryTakeRevision(ref changes, out var revision, out var block);
            if (i == 0)
            {
                _machine.OnApplying(revision);
            }

            // The rows need the memory of the pages that they have taken.
            pages[i] = null!;
            _rows!.Apply(block.IsWhole ? block : await fetcher.CompleteAsync(block, seenAt).ConfigureAwait(false), endsRevision: i == pages.Count - 1);
        }

        _machine.OnApplied();
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask PublishAsync(CancellationToken stop)
    {
        if (_machine.NextPublication is not { } publication)
        {
            ShowProblem();
            return;
        }

        await _rows!.PublishAsync(publication, stop).ConfigureAwait(false);
        _machine.OnPublished();
        lock (_gate)
        {
            _published = publication.Cursor;
            ShowProblem();
        }

        reader.OnPublished();
    }

    private void DropUselessRows()
    {
        if (!_machine.HasRows)
        {
            _rows?.Dispose();
            _rows = null;
        }
    }

    /// <summary>It can run beside the loop, because the request for the next page may fail while the loop parses the one before.</summary>
    private void OnTrouble(QuicksilverException trouble)
    {
        _machine.OnTrouble(trouble.Message);
        ShowProblem();
        _failed.TrySetResult();
    }

    private void ShowProblem()
    {
        lock (_gate)
        {
            if (_machine.Problem is var problem && problem != _problem)
            {
                _problem = problem;
                reader.OnProblem(problem);
            }
        }
    }

    private async Task PauseAsync(FollowerPause pause, CancellationToken stop)
    {
        using var over = new CancellationTokenSource(pause.Longest, Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(over.Token, stop);
        await Task.Delay(pause.Least, Time, either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            // A change may have taken back the growth that was refused.
            for (var cursor = pause.ChangeAfter; cursor != default;)
            {
                var answer = await Requests.AskAsync(cursor.Keyspace, cursor.Cluster, cursor.Position, WatchRequests.MaxWait, either.Token)
                    .ConfigureAwait(false);
                var isQuiet = answer is { Status: ReadStatus.Ok, Changes.Length: 0 } && answer.FindMove(Keyspace.Name.Value, cursor.Keyspace) is null;
                cursor = isQuiet ? cursor with { Position = answer.To } : default;
            }
        }
        catch (Exception)
        {
            // The pause is over, or the next attempt finds the cause.
        }
    }
}
