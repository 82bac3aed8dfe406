using System.Text.Json;

namespace Quicksilver.Configuration;

/// <summary>The driver of a <see cref="FollowerStateMachine"/>: it makes the requests, reads the lines and runs the timers.</summary>
internal sealed class FirstStream
{
    private readonly SourcePlan _plan;
    private readonly FollowerStateMachine _machine;
    private readonly FollowedState _state;
    private readonly FollowerReports _reports;
    private readonly CatchUpRequests _catchUps;
    private readonly NodeAccess _access;
    private readonly SecondStream _second;

    // The endpoint at which the second stream is ahead, or -1.
    private int _ahead = -1;
    private long _contact = -1;

    public FirstStream(
        SourcePlan plan, FollowerStateMachine machine, FollowedState state, FollowerReports reports, CatchUpRequests catchUps)
    {
        (_plan, _machine, _state, _reports, _catchUps, _access) = (plan, machine, state, reports, catchUps, new(plan));
        _second = new(plan, state, endpoint =>
        {
            Volatile.Write(ref _ahead, endpoint);
            catchUps.Interrupt();
        });
    }

    /// <inheritdoc cref="SecondStream.IsCurrent"/>
    public bool HasSecondNode => _second.IsCurrent;

    /// <summary>The timestamp of the last line; -1 before the first. Any thread may read it.</summary>
    public long Contact => Volatile.Read(ref _contact);

    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            var mustLoad = _catchUps.StartStream(out var interrupt);
            using var end = CancellationTokenSource.CreateLinkedTokenSource(interrupt, stop);
            await AttemptAsync(_machine.Begin(mustLoad), end.Token, stop).ConfigureAwait(false);
            if (stop.IsCancellationRequested)
            {
                return;
            }

            var ahead = Interlocked.Exchange(ref _ahead, -1);
            var pause = _machine.ChooseNext(_second.IsLost, ahead < 0 ? null : ahead);
            await Task.Delay(pause, _plan.Time, end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task AttemptAsync(StreamRequest request, CancellationToken interrupt, CancellationToken stop)
    {
        using var silence = new CancellationTokenSource(request.Patience, _plan.Time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(silence.Token, interrupt);
        if (request.IsLoad)
        {
            _second.Close();
        }

        try
        {
            await ReadAsync(request, silence, end.Token, stop).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException || end.IsCancellationRequested)
        {
            _machine.OnError(e, interrupt.IsCancellationRequested, silence.IsCancellationRequested);
        }
        finally
        {
            _machine.Publish();
        }
    }

    /// <param name="end">Ends this stream.</param>
    /// <param name="stop">Ends the follower, and so the second stream.</param>
    private async Task ReadAsync(StreamRequest request, CancellationTokenSource silence, CancellationToken end, CancellationToken stop)
    {
        var (endpoint, begun) = (_plan.Connection.Endpoints[request.Endpoint], _plan.Time.GetTimestamp());
        using var node = _access.Open(endpoint);
        var opening = request.IsLoad ? node.LoadAsync(end) : node.WatchAsync(request.Cursor, isSecond: false, end);
        using var response = await opening.ConfigureAwait(false);
        var body = await response.Content.ReadAsStreamAsync(end).ConfigureAwait(false);
        using var reader = new StreamReader(body, bufferSize: 16 * 1024);
        _machine.OnOpened(node.TokenLife);
        while (_machine.Continues(_plan.Time.GetElapsedTime(begun)))
        {
            var text = await StartReadAsync(reader, silence, end).ConfigureAwait(false)
                ?? throw new IOException("The node ended the stream.");
            Volatile.Write(ref _contact, _plan.Time.GetTimestamp());
            using var json = text.Length == 0 ? null : JsonDocument.Parse(text);
            var step = _machine.OnLine(json?.RootElement);
            if (step == StreamStep.Fetch)
            {
                var (rows, revision) = _machine.Wanted;
                step = _machine.OnFetched(await node.FetchAsync(rows, revision, silence, end).ConfigureAwait(false));
            }

            if (step == StreamStep.FollowRing)
            {
                _reports.Reporter.Wake();
            }

            if (step is StreamStep.Follow or StreamStep.FollowRing)
            {
                _machine.OnFollowing();
                _reports.OnFollowing(endpoint, NodeClient.NodeOf(response));
                _second.Open(request.Endpoint, response, stop);
            }
        }
    }

    /// <summary>Before the stream waits for a line, the consumer gets all revisions that have arrived.</summary>
    private ValueTask<string?> StartReadAsync(StreamReader reader, CancellationTokenSource silence, CancellationToken end)
    {
        if (_machine.RestartsSilence)
        {
            silence.CancelAfter(KeyspaceFollower.SilenceLimit);
        }

        var next = reader.ReadLineAsync(end);
        if (!next.IsCompleted || _state.IsBatchFull)
        {
            var published = _machine.Publish();
            if (_machine.IsFollowing)
            {
                _catchUps.Reached(published);
            }
        }

        return next;
    }
}
