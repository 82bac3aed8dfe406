using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Simulation.Shards;

/// <summary>Knows what the nodes of a sharded region owe, and collects where they fail. Each finding begins with the name of its check.</summary>
internal sealed class ShardChecker(SimulatedRegion region)
{
    public const string Value = "value", Session = "session", Served = "served", Upstream = "upstream", Copies = "copies", Table = "table";

    // The values that were new to a node in a snapshot: it owes them only once it has settled.
    private readonly Dictionary<SimulatedNode, HashSet<string>> _excused = [];

    public List<string> Wrong { get; } = [];

    public void Require(bool condition, string check, string problem)
    {
        if (!condition)
        {
            Wrong.Add($"{check}: {problem}");
        }
    }

    /// <summary>The rule of the design, written again.</summary>
    public static bool Keeps(ShardLayout layout, SimulatedNode node, Row row) => layout.ShardCount == 0 || row.Value!.Length <= 64
        || (!layout.IsCacheOnly && layout.Owners[ShardId.Of(HubStore.Flags, SlotId.Of(HubStore.Flags, Encoding.ASCII.GetBytes(row.Key)), layout.ShardCount).Number].Contains(node.Id));

    /// <summary>True if a node must have a value, by the current layout of the table that it has.</summary>
    public bool Owes(SimulatedNode node, Row row) => Keeps(node.Map.Table.Current, node, row) && _excused.GetValueOrDefault(node)?.Contains(row.Value!) != true;

    /// <summary>The values in the rows of a node.</summary>
    public List<string> ValuesOf(SimulatedNode node) => node.Keys(stubs: false).ConvertAll(key => region.Hub.TruthAt(node.Position)[key].Value!);

    public void OnSnapshot(SimulatedNode node, List<string> valuesBefore) =>
        _excused[node] = [.. region.Hub.TruthAt(node.Position).Values.Select(row => row.Value!).Except(valuesBefore)];

    /// <summary>After the rows of a node have changed.</summary>
    public void CheckRows(SimulatedNode node)
    {
        var (truth, stubs, table) = (region.Hub.TruthAt(node.Position), node.Keys(stubs: true), node.Map.Table);
        Require(stubs.Count == 0 || node.Store.Progress.HasStubs, Table, $"{node.Name} has stubs, and its progress denies it");
        if (node.Mover.Status.IsSettled)
        {
            _excused.Remove(node);
            var expected = truth.Values.Where(row => !Keeps(table.Current, node, row) && !Keeps(table.Next ?? table.Current, node, row)).Select(row => row.Key).ToList();
            Require(stubs.SequenceEqual(expected), Table, $"{node.Name} is settled with the stubs [{string.Join(' ', stubs)}], not [{string.Join(' ', expected)}]");
        }

        stubs.ForEach(key => Require(!Owes(node, truth[key]), Copies, $"{node.Name} owns {key} and has only a stub"));
    }

    /// <summary>An answer has exactly the rows of its position.</summary>
    /// <param name="scanLimit">0 for a get.</param>
    public void CheckAnswer(string node, Answer answer, int scanLimit = 0)
    {
        if (answer.Status != ReadStatus.Ok)
        {
            Require(
                answer.Status is ReadStatus.ValueUnavailable or ReadStatus.NoValueSource or ReadStatus.NotYet
                    or ReadStatus.Unavailable or ReadStatus.ForeignPosition,
                Value, $"{node} has answered {answer.Status}: {answer.Problem}");
            return;
        }

        // A page of a scan may end early, but not before its first row.
        var truth = region.Hub.TruthAt(answer.Position);
        var expected = scanLimit > 0
            ? truth.Values.Take(Math.Clamp(answer.Rows.Count, 1, scanLimit)).ToList()
            : answer.Rows.ConvertAll(row => truth.GetValueOrDefault(row.Key) ?? new(row.Key, RowState.Absent));
        if (!answer.Rows.SequenceEqual(expected))
        {
            Wrong.Add($"{Value}: at revision {answer.Position.Revision} {node} has answered {string.Join(' ', answer.Rows.Except(expected))}, not {string.Join(' ', expected.Except(answer.Rows))}");
        }
    }

    /// <summary>Returns the position of a session after an answer.</summary>
    public LogPosition CheckSession(string node, LogPosition session, Answer answer)
    {
        var seen = answer.Position;
        if (answer.Status != ReadStatus.Ok)
        {
            return answer.Status == ReadStatus.ForeignPosition && seen.History.Replaces(session.History) ? seen with { Revision = Revision.None } : session;
        }

        Require(
            seen.History == session.History ? seen.Revision >= session.Revision : session.Revision == Revision.None && !session.History.Replaces(seen.History), Session,
            $"{node} has answered from {seen} after {session}");
        return seen;
    }
}
