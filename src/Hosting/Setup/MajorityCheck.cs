using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>A hub node of this machine.</summary>
/// <param name="Gateway">As this machine reaches it.</param>
/// <param name="Certificate">Null without TLS.</param>
internal sealed record LocalMember(NodeId Node, string Gateway, CertificateFiles? Certificate)
{
    /// <summary>Null for a replica.</summary>
    public static LocalMember? Of(NodeSettings settings) => settings.Role == NodeRole.Hub
        ? new(settings.NodeId, new IPEndPoint(settings.LocalAddress, settings.Ports.Gateway).ToString(), settings.Certificate)
        : null;
}

/// <summary>Finds out whether a restart of this machine's nodes would stop the hub. It uses a call that all versions answer.</summary>
internal sealed class MajorityCheck(TextWriter output, TimeProvider time)
{
    private const string Restart = "a restart";

    /// <summary>A smaller hub survives no restart, so a refusal would not help.</summary>
    private const int MinMembers = 3;

    /// <summary>Longer than an election, which the upgrade of the previous machine may have caused.</summary>
    private static readonly TimeSpan s_election = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(500);

    /// <summary>What is about to happen to the nodes, as the refusal names it.</summary>
    public string Action { get; init; } = Restart;

    /// <summary>Returns a sentence if the hub has a majority now, and would lose it; otherwise null.</summary>
    /// <param name="running">The members that restart together.</param>
    public async Task<string?> FindObstacleAsync(IReadOnlyList<LocalMember> running)
    {
        foreach (var member in running)
        {
            try
            {
                if (Judge(await AskAsync(member), [.. running.Select(one => one.Node)], Action) is { } obstacle)
                {
                    return obstacle;
                }
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                // The new version may be what this node needs in order to work again.
                await output.WriteLineAsync(
                    $"The hub's majority was not checked, because {member.Node} does not answer: {Diagnosis.InShort(e.Message)}");
            }
        }

        return null;
    }

    /// <param name="hub">The hub nodes that answer.</param>
    public static string? Judge(IReadOnlyList<NodeStatus> hub, IReadOnlyList<NodeId> restarting, string action = Restart)
    {
        // A follower proves that there is a leader, even if the leader's gateway port does not answer.
        var connected = hub.Where(HasLeader).OrderByDescending(node => (node.Term.Value, node.RaftRole == RaftRole.Leader)).ToList();
        if (connected is not [{ Members: { Length: >= MinMembers } members }, ..])
        {
            return null;
        }

        var needed = (members.Length / 2) + 1;
        var local = connected.Select(node => node.Node).Intersect(restarting).Select(node => node.Value).Intersect(members).ToList();
        var ready = connected.Where(node => node.NotReady is null).Select(node => node.Node.Value);
        var missing = members.Except(ready).Except(restarting.Select(node => node.Value)).ToList();
        if (local.Count == 0 || members.Intersect(ready).Except(local).Count() >= needed)
        {
            return null;
        }

        var cause = $"{action} of {string.Join(" and ", local)} would stop all writes: "
            + $"the hub needs {needed} of its {members.Length} members.";
        return missing.Count == 0
            ? cause
            : $"{cause} First make {string.Join(" and ", missing)} ready; 'qs status' on a hub machine shows what is wrong.";
    }

    private static bool HasLeader(NodeStatus node) => node.RaftRole is RaftRole.Leader or RaftRole.Follower;

    private async Task<NodeStatus[]> AskAsync(LocalMember member)
    {
        using var transport = member.Certificate is { } files ? new PeerTransport(files, time, static _ => { }) : null;
        await using var link = new GatewayLink(
            new() { Gateways = [member.Gateway], Transport = transport, ResponseTimeout = ClusterWalk.AnswerTimeout }, time,
            NullLoggerFactory.Instance);
        link.Start();
        var session = await link.ConnectAsync(2 * ClusterWalk.AnswerTimeout, CancellationToken.None);
        for (var began = time.GetTimestamp(); ; await Task.Delay(s_pause, time))
        {
            var hub = (await session.Grains.GetGrain<IClusterGrain>(0).Status().WaitOrAbandonAsync(session)).Nodes;
            var mayElect = hub.Any(node => !HasLeader(node) && hub.Length > node.Members.Length / 2);
            if (!mayElect || time.GetElapsedTime(began) >= s_election)
            {
                return hub;
            }
        }
    }
}
