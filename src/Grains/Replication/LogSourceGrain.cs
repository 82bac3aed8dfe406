using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Replication;

namespace Quicksilver.Grains;

/// <summary>The change log of this node for its children.</summary>
[PlaceOnNode, Reentrant, GrainType("qs.logsource")]
internal sealed class LogSourceGrain(NodeContext node, LogSource source)
    : Grain, ILogSourceGrain, IIncomingGrainCallFilter
{
    /// <inheritdoc/>
    public async ValueTask<OpenPullAnswer> Open(OpenPullRequest request)
    {
        var answer = await source.OpenAsync(request, CancellationToken.None);
        if (!request.IsBackedUp || answer.Status is not (OpenPullStatus.Open or OpenPullStatus.TooOld)
            || ServiceProvider.GetService<IWholeRoster>() is not { } roster)
        {
            return answer;
        }

        // It is part of this answer, because the right to back up does not permit the other calls that name nodes.
        var entries = await roster.ListAsync();
        return answer with { Roster = RosterText.Write(answer.Cluster, entries) };
    }

    /// <summary>A paused node names no age, so that no replica fails back to it.</summary>
    public ValueTask<SourceDescription> Describe() => new(IsPaused ? source.Describe() with { Age = null } : source.Describe());

    /// <inheritdoc/>
    public async ValueTask<LogPage> Next(NextPageRequest request, CancellationToken cancellation)
    {
        using var span = node.Serve(Traces.ServePage);
        var page = await source.NextAsync(request, cancellation);
        if (span is not null && page.Records.Length == 0)
        {
            // As at the replica: a poll that found nothing is of no interest.
            span.ActivityTraceFlags &= ~ActivityTraceFlags.Recorded;
        }

        // Pages are still served: a downstream without another source would otherwise hear nothing, and become not ready.
        return IsPaused ? page with { IsSourcePaused = true } : page;
    }

    private bool IsPaused => node.Steering?.Paused is not null;

    Task IIncomingGrainCallFilter.Invoke(IIncomingGrainCallContext context) => NodeForwarding.InvokeAsync(context, node.Node);
}
