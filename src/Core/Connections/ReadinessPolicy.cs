using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// That of a client with several gateways: the first whose node is ready. It is inspected before its session is used and every 5 s after that.
/// Where none is ready, the first that answers is better than nothing.
/// </summary>
/// <param name="gateways">In order of preference.</param>
/// <param name="returnAfter">How long another gateway is used before a better one is looked for, and between two looks: about.</param>
/// <param name="ask">Asks the node of a session how it is.</param>
/// <param name="own">The cluster that the client is of; none where it does not know yet.</param>
internal sealed partial class ReadinessPolicy(
    IReadOnlyList<string> gateways, TimeSpan returnAfter, Func<LinkSession, Task<NodeHealth>> ask, Func<ClusterUuid> own, Random random, TimeProvider time,
    ILogger logger) : GatewayPolicy(() => gateways, time, new() { ReturnAfter = returnAfter }, random)
{
    // The generator of log methods for .NET 8 finds only a field.
    private readonly ILogger _logger = logger;

    private static readonly TimeSpan InspectPeriod = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(2);

    /// <summary>For a second question to a node whose session is not used yet: the first may be a slow one, and it may have no data.</summary>
    private static readonly TimeSpan AskAgainTimeout = TimeSpan.FromSeconds(1);

    /// <summary>How long a gateway comes last whose node was not ready, or of another cluster.</summary>
    private static readonly TimeSpan AvoidFor = TimeSpan.FromSeconds(30);

    private string? _problem;
    private bool _isCutOff;
    private LinkSession? _current;

    /// <summary>True during the search that follows the first inspection of a paused node.</summary>
    private bool _leavesPaused;

    /// <summary>True for an answer of a history that the client knows to be replaced; null if it knows of none.</summary>
    public Func<AnswerContext, bool>? IsReplaced { get; init; }

    /// <summary>True for the link of readers, which must not undo a pause by leaving for another region.</summary>
    public bool StaysWhenPaused { get; init; }

    /// <inheritdoc/>
    public override TimeSpan? Period { get; } = returnAfter < InspectPeriod ? returnAfter : InspectPeriod;

    /// <summary>Longer than any call may take.</summary>
    public override TimeSpan DrainFor => TimeSpan.FromSeconds(15);

    /// <summary>A paused node has data, so the search for another one must leave most of a reader's start time.</summary>
    public override TimeSpan HoldBackFor => _leavesPaused ? TimeSpan.FromSeconds(1) : base.HoldBackFor;

    /// <inheritdoc/>
    public override async Task<bool> IsFitAsync(LinkSession session, bool isUsed, CancellationToken stop)
    {
        (_current, _leavesPaused) = (session, false);
        if ((await AskAsync(session, AskTimeout, stop).ConfigureAwait(false) ?? (isUsed ? null : await AskAsync(session, AskAgainTimeout, stop).ConfigureAwait(false)))
            is not { } health)
        {
            // Whether its session is lost is found out by the heartbeat.
            return true;
        }

        var problem = ProblemOf(health);
        if (problem is null)
        {
            Selector.Forgive(session.Gateway);
        }
        else
        {
            Selector.Avoid(session.Gateway, AvoidFor, Now);
            if (_problem != problem)
            {
                // Once, not for each inspection.
                LogNotReady(session.Gateway, problem);
            }
        }

        (_problem, _isCutOff) = (problem, health.Staleness == Staleness.CutOff);

        // Readers start at a node that is not paused, if the region has one. During a later pause, their second node takes over.
        _leavesPaused = StaysWhenPaused && !isUsed && problem is null && health.Staleness == Staleness.Paused;
        return problem is null && !_leavesPaused;
    }

    /// <inheritdoc/>
    public override IReadOnlyList<string> TakeProbes(bool isFit) => Selector.TakeProbes(Now, isUnfit: !isFit);

    /// <inheritdoc/>
    public override async Task<bool> IsBetterAsync(LinkSession other, CancellationToken stop)
    {
        var health = await ask(other).WaitOrAbandonAsync(AskTimeout, Time, stop).ConfigureAwait(false);
        if ((IsNewCluster(other, health) ? NotReadyOf(health) : ProblemOf(health)) is { } problem)
        {
            Selector.Avoid(other.Gateway, AvoidFor, Now);
            LogNotBetter(other.Gateway, problem);
            return false;
        }

        Selector.Forgive(other.Gateway);
        var isNeighbour = other.Hello.Region == _current?.Hello.Region;
        return isNeighbour ? _problem is not null || health.Staleness != Staleness.Paused : !_leavesPaused;
    }

    /// <summary>Readers that get no more changes continue in a cluster that was built anew, but only at their first gateway.</summary>
    private bool IsNewCluster(LinkSession other, NodeHealth health) =>
        StaysWhenPaused && (_problem is not null || _isCutOff) && other.Gateway == Gateways[0] && health.Context.Cluster != own();

    /// <summary>How the node of a session is; null where it did not say.</summary>
    private async Task<NodeHealth?> AskAsync(LinkSession session, TimeSpan limit, CancellationToken stop)
    {
        try
        {
            return await ask(session).WaitOrAbandonAsync(limit, Time, stop).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }

    private string? ProblemOf(NodeHealth health) => own() is { IsNone: false } cluster && !health.Context.Cluster.IsNone && health.Context.Cluster != cluster
        ? $"it belongs to cluster {health.Context.Cluster}, this client uses {cluster}"
        : IsReplaced?.Invoke(health.Context) == true ? "it has the data from before the hub was restored"
        : NotReadyOf(health);

    private string? NotReadyOf(NodeHealth health) => StaysWhenPaused && health.Staleness == Staleness.Paused ? null : health.NotReady;

    [LoggerMessage(2, LogLevel.Warning, "Gateway {Gateway} is not ready, failing over: {Why}. Check /healthz/ready of that node")]
    private partial void LogNotReady(string gateway, string why);

    [LoggerMessage(3, LogLevel.Debug, "Skipping gateway {Gateway}: {Why}")]
    private partial void LogNotBetter(string gateway, string why);
}
