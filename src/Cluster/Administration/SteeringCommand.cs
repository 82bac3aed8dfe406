using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>The calls of <see cref="IReplicationGrain"/>.</summary>
internal enum SteeringVerb
{
    Status,
    Pause,
    Resume,
    Pin,
    Unpin,
}

/// <summary>What a command did at one node.</summary>
/// <param name="Status">After the command; null if the node did not answer, so that the command may or may not be in force.</param>
/// <param name="Problem">Null on success.</param>
internal sealed record SteeringOutcome(string Node, NodeStatus? Status, string? Problem);

/// <summary>Inspects or steers the pull of replicas, for <c>qs</c> and the dashboard.</summary>
/// <param name="By">Who asks, as nodes show and log it.</param>
internal sealed record SteeringCommand(SteeringVerb Verb, string By)
{
    /// <summary>Of a pause or pin; null for the default.</summary>
    public TimeSpan? Duration { get; init; }

    /// <summary>The gateway to pin to.</summary>
    public string? Source { get; init; }

    /// <inheritdoc cref="HubAdministrator.GrainsOf"/>
    public Func<LinkSession, IGrainFactory> GrainsOf { get; init; } = static session => session.Grains;

    /// <summary>
    /// Runs it at nodes of the region behind a session, side by side; empty if there is no such node. Throws <see cref="QuicksilverException"/> (Unavailable)
    /// if the gateway does not list its nodes; nothing was changed then.
    /// </summary>
    /// <param name="only">Null for all nodes.</param>
    public async Task<SteeringOutcome[]> RunAsync(LinkSession session, NodeId? only, TimeProvider time, CancellationToken cancellation)
    {
        ClusterStatus region;
        try
        {
            region = await session.Grains.GetGrain<IClusterGrain>(0).Status()
                .WaitOrAbandonAsync(session, ClusterWalk.AnswerTimeout, time, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.Unavailable, $"{session.Gateway} did not answer: {Diagnosis.InShort(e.Message)}", WriteOutcome.NotCommitted, e);
        }

        var answered = await Task.WhenAll(
            region.Nodes.Where(node => only is null || node.Node == only).Select(node => RunAsync(session, node, time, cancellation))).ConfigureAwait(false);
        var silent = region.Silent.Where(node => only is null || node == only.Value.Value).Select(node => new SteeringOutcome(node, null, "It does not respond."));
        return [.. answered.Concat(silent).OrderBy(outcome => outcome.Node, StringComparer.Ordinal)];
    }

    private async Task<SteeringOutcome> RunAsync(LinkSession session, NodeStatus node, TimeProvider time, CancellationToken cancellation)
    {
        var name = node.Node.Value;
        if (node.Role == NodeRole.Hub)
        {
            return new(name, node, SteeringText.OfHub);
        }

        try
        {
            var grain = GrainsOf(session).GetGrain<IReplicationGrain>(name);
            var duration = Duration ?? PullOverride.DefaultDuration;
            var call = Verb switch
            {
                SteeringVerb.Pause => grain.Pause(duration, By).AsTask(),
                SteeringVerb.Resume => grain.Resume(By).AsTask(),
                SteeringVerb.Pin => grain.Pin(Source ?? "", duration, By).AsTask(),
                SteeringVerb.Unpin => grain.Unpin(By).AsTask(),
                _ => grain.Status().AsTask(),
            };
            var answer = await call.WaitOrAbandonAsync(session, ClusterWalk.AnswerTimeout, time, cancellation).ConfigureAwait(false);
            return new(name, answer.Status, answer.Refusal);
        }
        catch (QuicksilverException e) when (e.Code is QuicksilverErrorCode.AccessDenied or QuicksilverErrorCode.CredentialsNeeded)
        {
            return new(name, node, e.Message);
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
        {
            return new(name, null, $"It did not answer ({Diagnosis.InShort(e.Message)}). Check 'qs replication status', or repeat the command.");
        }
    }
}
