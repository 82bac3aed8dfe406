using System.Net;
using System.Text.Json.Nodes;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Configuration;

/// <summary>What a follower reports, and how: over HTTP, to the node that it follows. Safe for concurrent use.</summary>
internal sealed class FollowerReports : IReportSource, IDisposable
{
    private readonly SourcePlan _plan;
    private readonly NodeAccess _access;
    private readonly Action _reload;

    // Written by the follower.
    private volatile ReaderState? _handed;
    private volatile ReaderState? _newest;
    private volatile Node? _node;

    // Of the reporter's loop.
    private NodeClient? _client;
    private Node? _openedFor;
    private long _openedAt;
    private long? _reloadedAt;
    private bool _isFailing;
    private bool _wantsDetails;
    private bool _wantsExceptions;
    private bool _isLogged;

    /// <param name="reload">Makes the follower load the keyspace again.</param>
    public FollowerReports(SourcePlan plan, Action reload)
    {
        (_plan, _access, _reload) = (plan, new(plan), reload);
        Reporter = new(this, StateReport.Of(plan.InstanceName, plan.Prefixes), plan.Host, plan.ReportPeriod, plan.Time);
    }

    public StateReporter Reporter { get; }

    public IReportTarget? Target => _node;

    public ReaderState? Newest => _node is null ? null : _newest;

    public ReaderState? Served => _handed ?? _newest;

    public ReaderScope Scope => new(
        _plan.Keyspace, _plan.Connection.Credentials ?? _plan.Connection.Secret ?? _plan.Connection.Token, _plan.Connection.Principal);

    public bool IsStaged { get; private set; }

    /// <summary>For <see cref="KeyspaceState.IsTested"/>. Of the parts of a host, only the one that reports learns of staging.</summary>
    public bool IsTested => !Reporter.IsLoading && (Reporter.Loop?.Parts ?? []).Any(part => part.Source.IsStaged);

    public bool ReportsRequests => _plan.ReportsRequests;

    public Task<bool> RefreshAsync(CancellationToken cancellation) => Task.FromResult(_handed is not null);

    /// <summary>The consumer is about to get a state.</summary>
    public void OnHanding(KeyspaceState state) => _newest = new(state.Cursor, state.Revision, _handed?.Faults ?? []);

    /// <summary>The consumer has taken or rejected that state.</summary>
    public void OnHanded(Applied applied)
    {
        _handed = _newest = _newest! with { Faults = applied.Faults, Unused = applied.Unused };
        Reporter.Wake();
    }

    /// <summary>That state is also the one of a later cursor. Not while a state is handed.</summary>
    public void OnProgress(string cursor, long revision)
    {
        _handed = _newest = _handed is { } state ? state with { Cursor = cursor, Revision = revision } : null;

        // The receipt for a change of another part waits for this one.
        if (Reporter is { Reader.Prefixes.Length: > 0, Loop: { Parts.Count: > 1 } loop })
        {
            loop.Tell(ReaderNews.Progress);
        }
    }

    /// <param name="node">Behind one address, another node means that the connection for reports may lead to one that hangs.</param>
    public void OnFollowing(Uri endpoint, string? node)
    {
        if (_node?.Endpoint != endpoint || _node.Followed != node)
        {
            _node = new(this, endpoint, node);
            Reporter.Wake();
        }
    }

    private async Task<ReportDelivery> SendAsync(Node target, StateReport report, CancellationToken limit)
    {
        var node = target.Endpoint;
        try
        {
            if (_client is null || _isFailing || _openedFor != target
                || _plan.Time.GetElapsedTime(_openedAt) >= KeyspaceFollower.StreamLife)
            {
                _client?.Dispose();
                (_client, _openedFor, _openedAt, _isFailing) = (_access.Open(node), target, _plan.Time.GetTimestamp(), false);
            }

            (var mustReload, _wantsDetails, IsStaged, _wantsExceptions) =
                await _client.ReportAsync(ToJson(report), report.Reasons, limit).ConfigureAwait(false);

            // Once in a period at most: a load balancer may have nodes that resolve the name differently.
            if (mustReload && !report.IsShutdown
                && (_reloadedAt is not { } at || _plan.Time.GetElapsedTime(at) >= _plan.ReportPeriod))
            {
                _reloadedAt = _plan.Time.GetTimestamp();
                _reload();
            }

            return ReportDelivery.Accepted;
        }
        catch (RefusedException e) when (_wantsExceptions && e.Status == HttpStatusCode.BadRequest)
        {
            // The same address may now lead to a node of the last release, which rejects a report with a field that it does not know.
            _wantsExceptions = false;
            return await SendAsync(target, report, limit).ConfigureAwait(false);
        }
        catch (RefusedException e) when (_wantsDetails && e.Status == HttpStatusCode.RequestEntityTooLarge)
        {
            // JSON needs six bytes for a letter outside ASCII, so long names of operations and of unused keys may not fit together.
            (_wantsDetails, _wantsExceptions) = (false, false);
            return await SendAsync(target, report, limit).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            _isFailing = true;
            if (!_isLogged && !report.IsShutdown && !Reporter.IsStopped)
            {
                _isLogged = true;
                _plan.Logger.CannotReport(_plan.Keyspace, node, e.GetBaseException().Message);
            }

            return e is RefusedException { Status: < HttpStatusCode.TooManyRequests } ? ReportDelivery.Refused : ReportDelivery.Failed;
        }
    }

    /// <summary>Without the fields that have their default: each costs the node time, for thousands of readers.</summary>
    private string ToJson(StateReport report)
    {
        static JsonNode? Flag(bool isSet) => isSet ? (JsonNode)true : null;
        static JsonArray? List(string[] texts) => texts.Length == 0 ? null : new([.. texts.Select(text => (JsonNode?)text)]);

        var fields = new Dictionary<string, JsonNode?>
        {
            ["id"] = report.Id, ["name"] = report.Name, ["cursor"] = report.Cursor, ["healthy"] = report.Problem is null,
            ["problem"] = report.Problem, ["shutdown"] = Flag(report.IsShutdown),
            ["application"] = report.Application, ["prefixes"] = List(report.Prefixes), ["causes"] = List(report.Causes),
            ["starting"] = Flag(report.IsStarting), ["crashed"] = Flag(report.IsCrashed),
        };

        if (report.Requests is { Total: > 0 } counted)
        {
            (fields["requests"], fields["failedRequests"]) = (counted.Total, counted.Failed);
            (fields["recentRequests"], fields["recentFailedRequests"]) = (counted.Recent, counted.RecentFailed);
        }

        if (IsStaged && report.Operations.Length > 0)
        {
            fields["operations"] = new JsonObject(report.Operations.Select(one => KeyValuePair.Create(one.Name, (JsonNode?)CountsOf(one))));
        }

        if (_wantsExceptions && report.Exceptions is { } thrown)
        {
            fields["exceptions"] = List(thrown);
        }

        if (_wantsDetails && report.Unused.Length > 0)
        {
            fields["unused"] = new JsonObject(report.Unused.Select(one => KeyValuePair.Create(one.Key, (JsonNode?)one.DueAt)));
        }

        return new JsonObject(fields.Where(field => field.Value is not null)).ToJsonString();
    }

    private JsonArray CountsOf(OperationFigures operation) => _wantsDetails && operation.Redirects > 0
        ? new(operation.Total, operation.Failed, operation.ClientErrors, operation.Redirects)
        : new(operation.Total, operation.Failed, operation.ClientErrors);

    public void Dispose() => _client?.Dispose();

    private sealed record Node(FollowerReports Reports, Uri Endpoint, string? Followed) : IReportTarget
    {
        public string Name => Endpoint.AbsoluteUri;

        public Task<ReportDelivery> SendAsync(StateReport report, CancellationToken limit) => Reports.SendAsync(this, report, limit);
    }
}
