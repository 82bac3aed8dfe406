using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli;

/// <summary>Finds replicas from any gateway of the cluster, and runs a <see cref="SteeringCommand"/> there: behind <c>qs replication</c>.</summary>
/// <param name="timeout">As <see cref="ClusterInspector.Timeout"/>.</param>
internal sealed class ReplicationAdministrator(AdminConnection connection, TimeSpan timeout, TimeProvider time)
{
    /// <summary>Is told of the replicas that a command was meant for and cannot reach by design.</summary>
    public Action<string> Warn { get; init; } = static _ => { };

    /// <summary>
    /// Runs it at one node, at those of one region, or at all replicas if neither is named. With a certificate, it runs in the name of that. Throws
    /// <see cref="QuicksilverException"/>: InvalidRequest if there is no such node or region, Unavailable if no gateway answers.
    /// </summary>
    public async Task<IReadOnlyList<SteeringOutcome>> RunAsync(SteeringCommand command, NodeId? node, RegionName? region, CancellationToken cancellation)
    {
        var walk = await connection.WalkAsync(timeout, null, cancellation).ConfigureAwait(false);

        bool IsNamed(NodeId name, RegionName place, NodeRole role) => node is not null ? name == node : region is not null ? place == region : role == NodeRole.Replica;
        if (command.Verb != SteeringVerb.Status
            && Duplicates.OfNames([.. walk.Nodes.Where(found => IsNamed(found.Node, found.Region, found.Role))]).FirstOrDefault() is { } twins)
        {
            Warn($"{twins.Text} This command reaches only one of them.");
        }

        var places = walk.Nodes.Where(found => IsNamed(found.Node, found.Region, found.Role)).Select(found => found.Region).ToHashSet();
        var sessions = walk.Sessions.Select(asked => asked.Session).Where(session => places.Contains(session.Hello.Region)).DistinctBy(session => session.Hello.Region);
        var named = connection.Transport is not { } transport ? command : command with { By = $"cert:{transport.Current.Name.Name}" };
        var outcomes = (await Task.WhenAll(sessions.Select(session => named.RunAsync(session, node, time, cancellation))).ConfigureAwait(false))
            .SelectMany(ofRegion => ofRegion).ToList();
        outcomes.AddRange([..
            from entry in walk.Roster
            where !entry.IsRetired && IsNamed(entry.Node, entry.Region, entry.Role) && !outcomes.Exists(outcome => outcome.Node == entry.Node.Value)
            let why = entry.Absence ?? $"does not respond, or cannot be reached from here. Try --gateway {entry.Gateway}"
            select new SteeringOutcome(entry.Node.Value, null, $"It {why}.")]);
        if (command.Verb != SteeringVerb.Status && walk.Embedded.Where(replica => replica.Region == region).ToList() is [_, ..] embedded)
        {
            Warn($"Embedded replicas cannot be steered, and were left out: {string.Join(", ", embedded.Select(replica => replica.Node))}.");
        }

        return outcomes.Count > 0 || (node is null && region is null)
            ? [.. outcomes.OrderBy(outcome => outcome.Node, StringComparer.Ordinal)]
            : throw new QuicksilverException(
                QuicksilverErrorCode.InvalidRequest, $"No {(node is null ? $"region '{region}'" : $"node '{node}'")} is known. 'qs status' lists the nodes and their regions.");
    }
}
