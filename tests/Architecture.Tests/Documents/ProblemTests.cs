using Quicksilver.Cli;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests.Documents;

/// <summary>Goal: what a problem is said to be helped by is there. Method: clusters in which much is wrong; the command tree of <c>qs</c>, and the manual.</summary>
public sealed class ProblemTests
{
    private static NodeStatus Node(string name, NodeRole role, NodeCondition condition, RaftRole raft = RaftRole.None) => new(
        NodeId.Parse(name), role, RegionName.Parse(role == NodeRole.Hub ? "hub" : "eu"), $"{name}:30000", new(1, 1), new(LogId.Main, new(1, 1), new(5)), default, raft, new(1),
        0, null, "as it is", [], [], 0, "0.1.0", TimeSpan.FromSeconds(role == NodeRole.Hub ? 3_600 : 9), 1 << 20, 0, 0, role == NodeRole.Hub ? ["hub-0", "hub-1"] : [], [], new(1))
    {
        Condition = condition,
    };

    [Fact]
    public void Every_command_and_page_that_a_problem_names_is_there()
    {
        var conditions = Enum.GetValues<NodeCondition>();
        NodeStatus[] replicas = [.. conditions.Select((condition, i) => Node($"eu-{i}", NodeRole.Replica, condition))];
        var restored = new LogPosition(LogId.Main, new HistoryId(1, 1).Restored(DateTimeOffset.UnixEpoch, 1), new(5));
        Problem[] problems =
        [
            .. new Inspection(replicas, []).Findings,
            .. new Inspection([replicas[0] with { Restore = new(restored.History, "node eu-1", null) }], []).Findings,
            .. new Inspection([replicas[0] with { Shards = new(new(3), 2, 2, [0], [0], false) { IsMoving = true, Problem = "something" } }], []).Findings,
            .. new Inspection([replicas[0] with { Steering = new(null, [], new("ada", default, null), new("ada", default, "hub-0:30000")) }], []).Findings,
            .. new Inspection([Node("hub-1", NodeRole.Hub, NodeCondition.Leading, RaftRole.Leader), replicas[0] with { Position = restored }], []).Findings,
            .. new Inspection([.. conditions.Select((condition, i) => Node($"hub-{i + 1}", NodeRole.Hub, condition, RaftRole.Candidate)), .. replicas], []).Findings,
            .. new Inspection([.. conditions.Select((condition, i) => Node($"hub-{i + 1}", NodeRole.Hub, condition, (RaftRole)(1 + (i % 3))))], []).Findings,
        ];
        var qs = QsCommand.Build(Stream.Null, TextWriter.Null);
        var anchors = new Dictionary<string, HashSet<string>>();
        foreach (var problem in problems)
        {
            var help = problem.Help!.Split('#');
            if (!anchors.TryGetValue(help[0], out var known))
            {
                anchors[help[0]] = known = LinkTests.AnchorsOf(Document.Read($"docs/{help[0]}"));
            }

            Assert.Contains(help[1], known);
            if (problem.Command is { } command)
            {
                Assert.StartsWith("qs ", command, StringComparison.Ordinal);
                Assert.Empty(QsCommand.Parse(qs, command.Split(' ')[1..]).Errors);
            }
        }

        Assert.Contains(problems, problem => problem.Command?.StartsWith("qs hub repair hub-", StringComparison.Ordinal) == true);
        Assert.True(problems.DistinctBy(problem => problem.Help).Count() > 8);
    }
}
