using System.CommandLine;
using System.Globalization;
using System.Text;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Trust;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs status</c></summary>
internal static class StatusCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var disk = new Option<bool>("--disk") { Description = "Shows what uses the disk of each node, and why its change log is not shorter" };
        return add(
            new Verb(
                "status", Needs.See,
                "Shows every node that can be reached: role, leader, revision, upstream, lag, version, state", "qs status",
                "qs status --disk", "qs status --json") { disk },
            (parsed, run) => RunAsync(run, parsed.GetValue(disk)));
    }

    private static async Task<int> RunAsync(Invocation run, bool showsDisk)
    {
        var inspection = await run.Inspector.StatusAsync(run.Cancellation);
        if (run.Json)
        {
            foreach (var node in inspection.Nodes)
            {
                run.WriteJson(json => NodeStatusJson.Write(json, node));
            }
        }
        else if (showsDisk)
        {
            WriteDiskTable(run, inspection.Nodes);
        }
        else
        {
            WriteTable(run, inspection.Nodes);
        }

        foreach (var problem in inspection.Problems)
        {
            await run.Errors.WriteLineAsync($"qs: attention: {problem}");
        }

        foreach (var silent in inspection.Unreachable)
        {
            await run.Errors.WriteLineAsync($"qs: {silent.Address}: {silent.Why}");
        }

        if (inspection.IsDegraded)
        {
            await run.Errors.WriteLineAsync("qs: The cluster is degraded: a write may not reach every node.");
            return ExitCodes.Unavailable;
        }

        if (inspection.Nodes.All(HasNoBackup))
        {
            await run.Errors.WriteLineAsync("qs: note: None of these nodes knows of a backup. Schedule 'qs backup': see docs/backup.md.");
        }

        await NameOpenRulesAsync(run);
        return ExitCodes.Ok;
    }

    /// <summary>A node of version 0.7 does not tell, and a development cluster needs none.</summary>
    private static bool HasNoBackup(NodeStatus node) =>
        node is { BackupAge: null, SupportedFeatureLevel: >= FeatureLevels.BulkTransactions, Setup: not SetupAdvice.Development };

    private static async Task NameOpenRulesAsync(Invocation run)
    {
        try
        {
            foreach (var rule in await OpenTrustRules.FindAsync(run))
            {
                await run.Errors.WriteLineAsync($"qs: attention: {rule}");
            }
        }
        catch (QuicksilverException)
        {
            // The status of the nodes is complete without the rules.
        }
    }

    private static void WriteTable(Invocation run, IReadOnlyList<NodeStatus> nodes)
    {
        var table = new TextTable(
            ("node", 0), ("role", 5), ("region", 6), ("raft", 2), ("revision", 1), ("source", 7), ("behind", 4), ("lag", 3), ("up", 10),
            ("disk free", 9), ("version", 8), ("state", 0));
        foreach (var node in nodes)
        {
            table.Add(
                node.Node.Value, ShardCensus.PartOf(node.Shards) ?? NodeStatusJson.Name(node.Role), node.Region.Value,
                node.Role == NodeRole.Hub ? $"{NodeStatusJson.Name(node.RaftRole)} (term {node.Term})" : "",
                node.Position.Revision.ToString(),
                node.Path is [var source, ..] ? source.Value : "",
                WriteReach.ShownBehind(node, nodes)?.ToString(CultureInfo.InvariantCulture) ?? "?",
                WriteReach.ShownLag(node.Lag, node.LagRevisions) is { } lag ? $"{lag.TotalSeconds.ToString("0.0", CultureInfo.InvariantCulture)} s" : "?",
                Duration(node.Uptime),
                node.FreeBytes is { } free ? $"{free / (1 << 30)} GiB" : "?",
                BuildVersion.Format(node.Version, node.Commit),
                node.State + (node.Keyspaces is null ? "" : $"; holds {string.Join(", ", node.Keyspaces)}")
                    + (node.Shards is { Owned.Length: > 0 } shards ? $"; {shards.Complete.Length} of {shards.Owned.Length} shards complete" : ""));
        }

        run.Write(Encoding.UTF8.GetBytes(table.Render(run.Around.Width)));
    }

    private static void WriteDiskTable(Invocation run, IReadOnlyList<NodeStatus> nodes)
    {
        var table = new TextTable(
            ("node", 0), ("free", 1), ("data", 0), ("change log", 0), ("raft log", 3), ("undo", 2), ("wal", 5), ("snapshot", 6), ("archived", 4),
            ("cache", 7), ("change log is kept because", 0));
        foreach (var node in nodes)
        {
            var disk = node.Disk;
            var cache = disk is { CacheBytes: > 0 } || node.Shards is not null ? Size(disk?.CacheBytes) : "-";
            table.Add(
                node.Node.Value, Size(node.FreeBytes), Size(disk?.DataBytes), Size(disk?.ChangeLogBytes), Size(disk?.RaftLogBytes), Size(disk?.UndoBytes),
                Size(disk?.WriteAheadLogBytes), Size(disk?.SnapshotBytes), Size(disk?.ArchivedBytes), cache,
                disk?.ChangeLogKeptBecause ?? "?");
        }

        run.Write(Encoding.UTF8.GetBytes(table.Render(run.Around.Width)));
    }

    internal static string Size(long? bytes) => bytes switch
    {
        null => "?",
        < 10L << 30 => $"{bytes >> 20} MiB",
        _ => $"{bytes >> 30} GiB",
    };

    private static string Duration(TimeSpan time) => time switch
    {
        { TotalMinutes: < 2 } => $"{(int)time.TotalSeconds} s",
        { TotalHours: < 2 } => $"{(int)time.TotalMinutes} min",
        { TotalDays: < 2 } => $"{(int)time.TotalHours} h",
        _ => $"{(int)time.TotalDays} d",
    };
}
