using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Steers the replication of a node, or of all nodes of a region, as <c>qs replication</c>.</summary>
internal sealed class ReplicationChanges(IClusterView view, PersonGrains grains, AuditLog log) : IRoutes
{
    public IEnumerable<Route> Routes =>
        [Route.Change("/api/replication/{change}", AdminOperation.SteerCluster, call => RunAsync(call.Context, call.First, call.By))];

    /// <param name="what">pause, resume, pin or unpin.</param>
    public async Task RunAsync(HttpContext context, string what, string by)
    {
        var verb = what switch
        {
            "pause" => SteeringVerb.Pause,
            "resume" => SteeringVerb.Resume,
            "pin" => SteeringVerb.Pin,
            "unpin" => SteeringVerb.Unpin,
            _ => throw new BadRequestException($"There is no change '{what}'.", StatusCodes.Status404NotFound),
        };
        var (command, region, node) = await JsonBody.ReadAsync(context, fields => Read(fields, verb, by)).ConfigureAwait(false);
        var change = new UserChange(by, $"replication {what}", null, [node?.Value ?? $"region {region}"], null);
        command = command with { GrainsOf = await grains.OfAsync(context).ConfigureAwait(false) };
        SteeringOutcome[] outcomes;
        try
        {
            outcomes = await view.SteerAsync(command, region, node, context.RequestAborted).ConfigureAwait(false);
        }
        catch (Exception e) when (e is QuicksilverException or OperationCanceledException)
        {
            log.Write(change, e is QuicksilverException ? nameof(WriteOutcome.NotCommitted) : nameof(WriteOutcome.Unknown));
            throw;
        }

        // One line for each node: the nodes of a region can answer differently.
        foreach (var outcome in outcomes)
        {
            var result = outcome.Problem is null ? WriteOutcome.Committed : outcome.Status is null ? WriteOutcome.Unknown : WriteOutcome.NotCommitted;
            log.Write(change with { Keys = [outcome.Node] }, result.ToString());
        }

        if (outcomes.Length == 0)
        {
            throw new BadRequestException($"There is no such node in region '{region}'.", StatusCodes.Status404NotFound);
        }

        if (outcomes.Where(outcome => outcome.Problem is not null).Select(outcome => $"{outcome.Node}: {outcome.Problem}").ToList() is [_, ..] problems)
        {
            var others = problems.Count < outcomes.Length ? " The other nodes took the change." : "";
            throw new BadRequestException(string.Join(' ', problems) + others, StatusCodes.Status409Conflict);
        }

        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private static (SteeringCommand Command, RegionName Region, NodeId? Node) Read(JsonFields fields, SteeringVerb verb, string by)
    {
        var region = RegionName.TryParse(fields.Text("region"), out var place) ? place : throw new BadRequestException("'region' must be the name of a region.");
        NodeId? node = fields.Text("node") is not { } name ? null
            : NodeId.TryParse(name, out var id) ? id : throw new BadRequestException("'node' must be the name of a node.");
        var command = new SteeringCommand(verb, $"{by} (dashboard)");
        if (verb is SteeringVerb.Resume or SteeringVerb.Unpin)
        {
            return (command, region, node);
        }

        var word = node?.Value ?? region.Value;
        if (fields.Text("confirm") != word)
        {
            throw new BadRequestException($"'confirm' is not '{word}'. Type the name again to do this.");
        }

        TimeSpan? duration = fields.Text("for") is not { } text ? null
            : Durations.TryParse(text, out var parsed) ? parsed : throw new BadRequestException("'for' must be a duration, such as 90s or 15m.");
        return (command with { Duration = duration, Source = verb == SteeringVerb.Pin ? fields.Text("source") : null }, region, node);
    }
}
