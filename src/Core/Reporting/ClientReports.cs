using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Core.Protocol;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Owns the reporters of one client, one for each table and each staged keyspace that it reads, and sends for them. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A token source without a timer holds nothing.")]
internal sealed class ClientReports(
    QuicksilverClient client, QuicksilverClientOptions options, ILogger logger, ILocalReplica? replica = null)
{
    /// <summary>How many of the keyspaces that are not staged are looked up in one period.</summary>
    private const int MaxLookups = 4;

    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _gate = new();
    private readonly List<StateReporter> _reporters = [];
    private readonly Queue<KeyspaceReports> _plain = new();
    private Task? _loop;
    private bool _isLogged;

    /// <summary>The newest position at which the application may have read.</summary>
    public LogPosition? Position => replica is null ? client.Session?.Position : replica.Position;

    public ReportingHost Host { get; } = options.Host ?? new();

    public bool CountsRequests => options.ReportRequests;

    public ReaderScope ScopeOf(KeyspaceName keyspace) =>
        new(keyspace.Value, options.Credentials ?? options.Secret ?? options.TokenFile ?? options.Certificate, options.Principal);

    public IReportTarget? FindTarget(KeyspaceName keyspace) =>
        (replica is null ? client.Connection : replica.Upstream) is { } session ? new Target(this, session, keyspace) : null;

    /// <summary>Null after the stop.</summary>
    public StateReporter? StartReporter(IReportSource source, string[] prefixes)
    {
        var reporter = new StateReporter(source, StateReport.Of(options.InstanceName, prefixes), Host, options.ReportPeriod, client.Requests.Time);
        lock (_gate)
        {
            if (_stop.IsCancellationRequested)
            {
                return null;
            }

            _reporters.RemoveAll(other => other.HasEnded);
            _reporters.Add(reporter);
            reporter.Start();
            return reporter;
        }
    }

    /// <summary>Looks a keyspace up until it is staged: no answer tells that to an idle application.</summary>
    public void AwaitStaging(KeyspaceReports keyspace)
    {
        lock (_gate)
        {
            _plain.Enqueue(keyspace);

            // The loop outlives the scopes and the trace of the first read.
            using (ExecutionContext.IsFlowSuppressed() ? default(AsyncFlowControl?) : ExecutionContext.SuppressFlow())
            {
                _loop ??= Task.Run(LookUpAsync);
            }
        }
    }

    private async Task LookUpAsync()
    {
        while (true)
        {
            await Task.Delay(options.ReportPeriod, client.Requests.Time, _stop.Token).ConfigureAwait(false);
            var due = new List<KeyspaceReports>();
            lock (_gate)
            {
                while (due.Count < MaxLookups && _plain.TryDequeue(out var next))
                {
                    due.AddRange(next.HasReporter ? [] : [next]);
                }

                due.ForEach(_plain.Enqueue);
            }

            await Task.WhenAll(due.Select(keyspace => keyspace.CheckStagingAsync(_stop.Token))).ConfigureAwait(false);
        }
    }

    private async Task<ReportDelivery> SendAsync(LinkSession session, KeyspaceName keyspace, StateReport report, CancellationToken limit)
    {
        string? problem;
        try
        {
            using var bound = new CallCancellation(session.Lost, limit);
            var request = report.ToWire(keyspace);
            if (session.Node is GrpcCalls calls)
            {
                await calls.ReportAsync(request, bound.Token).ConfigureAwait(false);
                return ReportDelivery.Accepted;
            }

            if (session.Node is not IGatewayCalls gateway)
            {
                return ReportDelivery.Skipped;
            }

            var message = request.ToReport();
            problem = await gateway.ReportAsync(replica?.NameOf(message.Cursor.Keyspace, keyspace) ?? keyspace, message)
                .WaitOrAbandonAsync(session, options.Deadline, client.Requests.Time, limit).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            problem = e.GetBaseException().Message;
        }

        if (problem is not null && !report.IsShutdown && !_stop.IsCancellationRequested && !Interlocked.Exchange(ref _isLogged, true))
        {
            logger.LogInformation("Cannot report keyspace '{Keyspace}' to {Node}. {Cause}", keyspace, session.Gateway, problem);
        }

        return problem is null ? ReportDelivery.Accepted : ReportDelivery.Failed;
    }

    /// <summary>Sends the last reports, so the link must still be open. May be called twice.</summary>
    public async Task StopAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        Task[] ending;
        lock (_gate)
        {
            ending = [_loop ?? Task.CompletedTask, .. _reporters.Select(reporter => reporter.StopAsync())];
        }

        await Task.WhenAll(ending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private sealed record Target(ClientReports Reports, LinkSession Session, KeyspaceName Keyspace) : IReportTarget
    {
        public string Name => Session.Hello.Node.Value;

        public Task<ReportDelivery> SendAsync(StateReport report, CancellationToken limit) =>
            Reports.SendAsync(Session, Keyspace, report, limit);
    }
}
