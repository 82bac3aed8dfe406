using Grpc.Core;
using Quicksilver.Core;
using Quicksilver.Core.Protocol;
using Quicksilver.Model;

namespace Quicksilver.Configuration;

/// <summary>What settings or flags report to the node that they follow. Safe for concurrent use.</summary>
internal sealed class FollowerReports : IReportSource
{
    private readonly SourcePlan _plan;

    // Written by the follower.
    private volatile ReaderState? _handed;
    private volatile ReaderState? _newest;
    private volatile LinkSession? _answered;
    private volatile bool _isStaged;
    private volatile bool _hasPublished;

    // Of the reporter's loop.
    private bool _isLogged;

    public FollowerReports(SourcePlan plan)
    {
        _plan = plan;
        Reporter = new(this, StateReport.Of(plan.InstanceName, plan.Prefixes), plan.Host, plan.ReportPeriod, plan.Time);
    }

    public StateReporter Reporter { get; }

    /// <summary>Is set before the reporter starts.</summary>
    public Follower? Follower { get; set; }

    /// <summary>The state of a cache file is not reported: the first report must name the state that the start depends on.</summary>
    public IReportTarget? Target => _hasPublished && Follower!.Keyspace.Client.Connection is { } session ? new Node(this, session) : null;

    public ReaderState? Newest => _hasPublished ? _newest : null;

    public ReaderState? Served => _handed ?? _newest;

    public ReaderScope Scope => new(
        _plan.Keyspace, _plan.Connection.Credentials ?? _plan.Connection.Secret ?? _plan.Connection.Token, _plan.Connection.Principal);

    public bool IsStaged => _isStaged;

    /// <summary>For <see cref="KeyspaceState.IsTested"/>.</summary>
    public bool IsTested => _plan.Reports && !Reporter.IsLoading && _isStaged;

    public bool ReportsRequests => _plan.ReportsRequests;

    public Task<bool> RefreshAsync(CancellationToken cancellation) => Task.FromResult(_handed is not null);

    /// <summary>Another node lacks this reader's last report.</summary>
    public void OnAnswered(in AnswerContext context)
    {
        var session = Follower!.Keyspace.Client.Connection;
        if (_isStaged != context.IsOfStaged || !ReferenceEquals(_answered, session))
        {
            (_isStaged, _answered) = (context.IsOfStaged, session);
            Reporter.Wake();
        }
    }

    /// <summary>The consumer has been given a state of a node.</summary>
    public void OnPublished()
    {
        if (!_hasPublished)
        {
            _hasPublished = true;
            Reporter.Wake();
        }
    }

    /// <summary>The consumer is about to get a state.</summary>
    public void OnHanding(KeyspaceState state) => _newest = new(state.Cursor, state.Revision, _handed?.Faults ?? []);

    /// <summary>The consumer has taken or rejected that state.</summary>
    public void OnHanded(Applied applied)
    {
        _handed = _newest = _newest! with { Faults = applied.Faults, Unused = applied.Unused };
        Reporter.Wake();
    }

    /// <summary>That state is also the one of a later cursor. Not while a state is handed.</summary>
    /// <param name="isMove">True if the cursor is in another ring, whose rollout does not know this reader yet.</param>
    public void OnProgress(string cursor, long revision, bool isMove)
    {
        _handed = _newest = _handed is { } state ? state with { Cursor = cursor, Revision = revision } : null;
        if (isMove)
        {
            Reporter.Wake();
        }

        // The receipt for a change of another part waits for this one.
        if (Reporter is { Reader.Prefixes.Length: > 0, Loop: { Parts.Count: > 1 } loop })
        {
            loop.Tell(ReaderNews.Progress);
        }
    }

    private async Task<ReportDelivery> SendAsync(LinkSession session, StateReport report, CancellationToken limit)
    {
        try
        {
            using var bound = new CallCancellation(session.Lost, limit);
            await ((GrpcCalls)session.Node).ReportAsync(report.ToWire(Follower!.Keyspace.Name), bound.Token).ConfigureAwait(false);
            return ReportDelivery.Accepted;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (!_isLogged && !report.IsShutdown && !Reporter.IsStopped)
            {
                _isLogged = true;
                _plan.Logger.CannotReport(_plan.Keyspace, session.Gateway, e is RpcException call ? call.Status.Detail : e.Message);
            }

            return e is QuicksilverException or RpcException { StatusCode: StatusCode.NotFound } ? ReportDelivery.Refused : ReportDelivery.Failed;
        }
    }

    private sealed record Node(FollowerReports Reports, LinkSession Session) : IReportTarget
    {
        public string Name => Session.Hello.Node.Value;

        public Task<ReportDelivery> SendAsync(StateReport report, CancellationToken limit) => Reports.SendAsync(Session, report, limit);
    }
}
