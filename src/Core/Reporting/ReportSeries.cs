namespace Quicksilver.Core;

/// <summary>
/// The reports that share one ID. They use the connection of one part, the carrier, for as long as that works. Calls must not overlap.
/// </summary>
internal sealed class ReportSeries(ReaderParts first, TimeSpan period, TimeProvider time) : IDisposable
{
    /// <summary>A load balancer may choose a better node for the next attempt, and a receipt waits for it.</summary>
    private const int QuickRetries = 3;

    private const int ConnectionChecks = 40;

    private static readonly TimeSpan s_requestLimit = TimeSpan.FromSeconds(5);

    private readonly ProblemNames _names = new(time);

    private volatile string _copy = first.Copy;
    private volatile bool _hasReported;
    private volatile bool _isFailing;

    private StateReport _reader = first.All.First().Reader with { Id = StateReport.NewId() };
    private StateReporter _carrier = first.All.First();
    private IReportTarget? _acceptedBy;
    private HashSet<string?> _causes = [];
    private ReaderState? _blamed;
    private RequestMeter? _requests;
    private int _failures;
    private bool _isStarting = true;
    private bool _hasArrived;
    private bool _hasLeftNode;
    private bool _hasCrashed;

    /// <inheritdoc cref="ReaderState.Copy"/>
    public string Copy => _copy;

    public bool HasReported => _hasReported;

    public bool IsFailing => _isFailing;

    /// <summary>Returns the time until the next report: after a change, and without one.</summary>
    public async Task<(TimeSpan Least, TimeSpan Most)> ReportAsync(ReaderParts parts, CancellationToken stop)
    {
        (_copy, _reader) = (parts.Copy, _reader with { Prefixes = parts.Prefixes });
        var routes = RoutesOf(parts.All.Where(part => part.IsFresh));
        if (routes is not [var (carrier, node), ..])
        {
            return (TimeSpan.Zero, period / 5);
        }

        if (_acceptedBy is { } former && former.Name != node.Name)
        {
            await LeaveNodeAsync().ConfigureAwait(false);
        }

        // Invariant: the checks start after the application was given the state that is reported.
        var isFirst = parts.All.All(part => !part.FirstReport.IsCompleted);
        (_carrier, _isStarting) = (carrier, isFirst || parts.IsStarting);
        var failing = _isStarting ? [] : await parts.Host.CheckAsync(stop).ConfigureAwait(false);
        stop.ThrowIfCancellationRequested();
        var (report, hasNewCause) = Describe(parts, failing);
        var (requests, operations) = _requests?.Counter.Read() ?? (default, []);
        report = report with { Requests = requests, Operations = operations, Exceptions = _requests?.Exceptions.Read() };
        var delivery = await SendAsync(node, report).ConfigureAwait(false);
        CountRequests(parts);
        (_hasReported, _hasCrashed) = (true, false);
        foreach (var part in parts.All)
        {
            part.OnReported();
        }

        if (delivery == ReportDelivery.Refused && _acceptedBy is null && parts.All.Count() == 1)
        {
            // The node or a proxy refuses all reports of this reader, so a quick retry would not help.
            return (period * 6, period * 6);
        }

        // If only the answer to the first report was lost, the node would take a short program for a start that has failed.
        _acceptedBy = delivery == ReportDelivery.Accepted || (isFirst && delivery == ReportDelivery.Failed) ? node : _acceptedBy;
        _hasArrived |= delivery == ReportDelivery.Accepted;
        _failures = delivery == ReportDelivery.Failed || (delivery != ReportDelivery.Accepted && routes.Count > 1) ? _failures + 1 : 0;
        var most = FindLongestPause(hasStarted: isFirst && !parts.IsStarting, hasNewCause);
        _hasLeftNode = false;
        return (period / 10, most);
    }

    private TimeSpan FindLongestPause(bool hasStarted, bool hasNewCause) => this switch
    {
        _ when hasStarted || _failures is > 0 and <= QuickRetries => period / 10,

        // The shutdown at the former node hides the reports that follow it within 2 s.
        _ when _hasLeftNode => period / 4,
        _ when hasNewCause => period / 5,
        _ => StateReporter.NextAfter(period, time.GetUtcNow()),
    };

    /// <summary>One for each node, the best first. After a failure, the nodes take turns.</summary>
    private List<(StateReporter Part, IReportTarget Node)> RoutesOf(IEnumerable<StateReporter> parts)
    {
        var connected = from part in parts let node = part.Source.Target where node is not null select (Part: part, Node: node);
        var routes = connected.DistinctBy(route => route.Node.Name).ToList();
        var used = _carrier.Source.Target?.Name;
        var best = Math.Max(0, routes.FindIndex(route => route.Node.Name == used) + (_failures > 0 ? 1 : 0));
        return [.. routes.Skip(best), .. routes.Take(best)];
    }

    private void CountRequests(ReaderParts parts)
    {
        var isWanted = parts.CountsRequests && parts.Host.Meters is not null;
        if (!isWanted)
        {
            _requests?.Dispose();
        }

        _requests = isWanted ? _requests ?? new(parts.Host, time) : null;
    }

    /// <summary>
    /// Invariant: a fault is never reported with a revision from before it appeared. The gate would take it for an old problem, although a
    /// change that arrived during the checks, or that a watch is still applying, may be its cause.
    /// </summary>
    private (StateReport Report, bool HasNewCause) Describe(ReaderParts parts, ReaderFault[] failing)
    {
        ReaderFault[] faults = [.. parts.Faults.Concat(failing)];
        var hasNewCause = faults.Any(fault => !_causes.Contains(fault.Cause));
        _causes = [.. faults.Select(fault => fault.Cause)];

        var (state, newest) = (parts.Served, parts.FindNewest());
        var blamed = hasNewCause ? newest : _blamed;
        var isBlamed = faults.Length > 0 && blamed?.Copy == parts.Copy && blamed.Revision > state.Revision && blamed.Revision <= newest.Revision;
        _blamed = isBlamed ? blamed : null;

        // A node notes from the first report with which revision the application starts.
        var reported = _isStarting && !_hasArrived ? newest : _blamed ?? state;
        var report = _names.Describe(_reader with { IsStarting = _isStarting, Unused = parts.FindUnused() }, reported.Cursor, faults);

        // Without named causes, a node takes another text for another fault. No receipt counts such a reader anyway.
        return (isBlamed && report.Causes.Length > 0 ? report.AsCatchingUp() : report, hasNewCause);
    }

    /// <summary>Sends what must be sent before the stopped parts close their connections.</summary>
    public async Task RemoveAsync(ReaderParts parts, StateReporter[] stopped)
    {
        (_copy, _reader) = (parts.Copy, _reader with { Prefixes = parts.Prefixes });
        if (parts.All.Intersect(stopped).Select(part => part.Crash).FirstOrDefault(crash => crash is not null) is { } cause)
        {
            await ReportCrashAsync(parts, cause).ConfigureAwait(false);
        }

        if (FindAcceptingNode() is not { } node)
        {
            return;
        }

        // A short program may reject a value, and end before its next report.
        var hasJustStarted = _isStarting && !parts.IsStarting;
        if (parts.Faults.Any(fault => hasJustStarted || !_causes.Contains(fault.Cause)))
        {
            _isStarting = parts.IsStarting;
            await SendAsync(node, Describe(parts, []).Report).ConfigureAwait(false);
        }

        if (!stopped.Contains(_carrier))
        {
            return;
        }

        if (RoutesOf(parts.All.Except(stopped)).Find(route => route.Node.Name == node.Name) is { Part: not null } heir)
        {
            (_carrier, _acceptedBy) = heir;
        }
        else
        {
            await LeaveNodeAsync().ConfigureAwait(false);
        }
    }

    private async Task ReportCrashAsync(ReaderParts parts, string crash)
    {
        // An embedded replica serves its data before it has connected.
        for (var i = 0; i < ConnectionChecks && parts.All.Any(part => part.Source.Newest is not null) && RoutesOf(parts.All) is []; i++)
        {
            await Task.Delay(StateReporter.WaitLimit / ConnectionChecks, time).ConfigureAwait(false);
        }

        if (!_hasCrashed && RoutesOf(parts.All) is [var (_, node), ..])
        {
            var report = _reader.With(parts.FindNewest().Cursor, [new(null, crash), .. parts.Faults]);
            await SendAsync(node, report with { IsStarting = _isStarting, IsCrashed = true }).ConfigureAwait(false);
        }

        (_hasCrashed, _acceptedBy) = (true, null);
    }

    /// <summary>Tells the node to expect no more reports. The next ones may go to another region, and it would find the reader silent.</summary>
    public async Task LeaveNodeAsync()
    {
        if (FindAcceptingNode() is { } node && _carrier.Source.Newest is { } state)
        {
            await SendAsync(node, _reader with { Cursor = state.Cursor, IsShutdown = true }).ConfigureAwait(false);
        }

        (_acceptedBy, _hasLeftNode) = (null, true);
    }

    /// <summary>The carrier may have a newer connection to the same node.</summary>
    private IReportTarget? FindAcceptingNode() =>
        _carrier.Source.Target is { } current && current.Name == _acceptedBy?.Name ? current : _acceptedBy;

    /// <summary>A stop does not cancel it: a late report would undo the shutdown.</summary>
    private async Task<ReportDelivery> SendAsync(IReportTarget node, StateReport report)
    {
        using var limit = new CancellationTokenSource(report.IsShutdown ? StateReporter.WaitLimit : s_requestLimit);
        var delivery = await node.SendAsync(report, limit.Token).ConfigureAwait(false);
        _isFailing = delivery is ReportDelivery.Failed or ReportDelivery.Refused;
        return delivery;
    }

    public void Dispose() => _requests?.Dispose();
}
