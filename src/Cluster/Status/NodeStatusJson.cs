using System.Text.Json;
using Quicksilver.Client;
using Quicksilver.Core;

namespace Quicksilver.Cluster;

/// <summary>The status of a node as scripts and pages read it.</summary>
internal static class NodeStatusJson
{
    /// <summary>Writes the fields into an object that the caller has begun.</summary>
    public static void Write(Utf8JsonWriter json, NodeStatus node)
    {
        json.WriteString("node", node.Node.Value);
        json.WriteString("role", Name(node.Role));
        json.WriteString("region", node.Region.Value);
        if (node.Role == NodeRole.Hub)
        {
            json.WriteStartObject("raft");
            json.WriteString("role", Name(node.RaftRole));
            json.WriteNumber("term", node.Term.Value);
            json.WriteEndObject();
        }

        json.WriteNumber("revision", node.Position.Revision.Value);
        if (node.LagRevisions is { } lag)
        {
            json.WriteNumber("lagRevisions", lag);
        }
        else
        {
            json.WriteNull("lagRevisions");
        }

        if (node.Lag is { } age)
        {
            json.WriteNumber("lagSeconds", Math.Round(age.TotalSeconds, 3));
        }
        else
        {
            json.WriteNull("lagSeconds");
        }

        json.WriteString("state", node.State);
        json.WriteString("notReady", node.NotReady);
        if (node.ClockSkew is { } skew)
        {
            json.WriteNumber("clockSkewSeconds", Math.Round(skew.TotalSeconds, 3));
        }

        if (node.Role == NodeRole.Replica)
        {
            json.WriteStartArray("path");
            foreach (var source in node.Path)
            {
                json.WriteStringValue(source.Value);
            }

            json.WriteEndArray();
        }

        json.WriteNumber("oldestRevision", node.Oldest.Value);
        json.WriteString("gateway", node.Gateway);
        json.WriteString("cluster", node.Cluster.ToString());
        json.WriteString("history", node.Position.History.ToString());
        json.WriteString("chain", node.Chain.ToString());
        json.WriteNumber("fullCopies", node.FullCopies);
        json.WriteString("version", node.Version);
        json.WriteString("commit", node.Commit);
        if (node is { Role: NodeRole.Hub, FeatureLevel: > 0 })
        {
            json.WriteNumber("featureLevel", node.FeatureLevel);
        }

        if (node.BackupAge is { } backup)
        {
            json.WriteNumber("backupAgeSeconds", Math.Round(backup.TotalSeconds));
        }

        json.WriteNumber("uptimeSeconds", Math.Round(node.Uptime.TotalSeconds, 1));
        if (node.FreeBytes is { } free)
        {
            json.WriteNumber("freeBytes", free);
        }
        else
        {
            json.WriteNull("freeBytes");
        }

        if (node.Disk is { } disk)
        {
            json.WriteStartObject("disk");
            json.WriteNumber("dataBytes", disk.DataBytes);
            json.WriteNumber("changeLogBytes", disk.ChangeLogBytes);
            json.WriteNumber("raftLogBytes", disk.RaftLogBytes);
            json.WriteNumber("undoBytes", disk.UndoBytes);
            json.WriteNumber("writeAheadLogBytes", disk.WriteAheadLogBytes);
            json.WriteNumber("snapshotBytes", disk.SnapshotBytes);
            json.WriteNumber("cacheBytes", disk.CacheBytes);
            json.WriteNumber("archivedBytes", disk.ArchivedBytes);
            json.WriteString("changeLogKeptBecause", disk.ChangeLogKeptBecause);
            json.WriteEndObject();
        }

        if (node.Keyspaces is not null)
        {
            json.WriteStartArray("keyspaces");
            foreach (var pattern in node.Keyspaces)
            {
                json.WriteStringValue(pattern);
            }

            json.WriteEndArray();
        }

        json.WriteNumber("queuedCommands", node.QueuedCommands);
        json.WriteNumber("waitingReads", node.WaitingReads);
        json.WriteNumber("readsPerSecond", Math.Round(node.ReadsPerSecond, 1));
        if (node.Steering is { } steering)
        {
            json.WriteStartObject("replication");
            Write(json, steering);
            json.WriteEndObject();
        }

        ShardJson.Write(json, node.Shards);
        if (node.Copy is { } copy)
        {
            json.WriteStartObject("snapshot");
            json.WriteString("source", copy.Source.Value);
            json.WriteNumber("receivedBytes", copy.ReceivedBytes);
            json.WriteNumber("expectedBytes", copy.ExpectedBytes);
            ProgressJson.Write(json, copy.Share, copy.Left);
            json.WriteEndObject();
        }

        if (node.FailingLoops is { } loops)
        {
            json.WriteStartArray("failingTasks");
            foreach (var loop in loops)
            {
                json.WriteStartObject();
                json.WriteString("task", loop.Name);
                json.WriteNumber("seconds", Math.Round(loop.For.TotalSeconds));
                json.WriteString("error", loop.Error);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        }

        if (node.Scrub is { } scrub)
        {
            json.WriteStartObject("scrub");
            json.WriteNumber("passes", scrub.Passes);
            ProgressJson.Write(json, scrub.Share, scrub.Left);
            if (scrub.Since is { } since)
            {
                json.WriteNumber("secondsAgo", Math.Round(since.TotalSeconds));
            }

            if (scrub.Damage is { } damage)
            {
                json.WriteString("damage", damage);
            }

            json.WriteEndObject();
        }

        if (node.Role == NodeRole.Hub)
        {
            json.WriteStartArray("members");
            foreach (var member in node.Members)
            {
                json.WriteStringValue(member);
            }

            json.WriteEndArray();
        }
    }

    /// <summary>Writes the fields into an object that the caller has begun.</summary>
    public static void Write(Utf8JsonWriter json, SteeringStatus steering)
    {
        json.WriteString("source", steering.Source);
        json.WriteStartArray("candidates");
        foreach (var candidate in steering.Candidates)
        {
            json.WriteStringValue(candidate);
        }

        json.WriteEndArray();
        Write(json, "pause", steering.Pause);
        Write(json, "pin", steering.Pin);
    }

    private static void Write(Utf8JsonWriter json, string name, PullOverride? set)
    {
        if (set is null)
        {
            json.WriteNull(name);
            return;
        }

        json.WriteStartObject(name);
        json.WriteString("by", set.By);
        json.WriteString("until", set.Until.UtcDateTime);
        if (set.Source is { } source)
        {
            json.WriteString("source", source);
        }

        json.WriteEndObject();
    }

    public static string Name(NodeRole role) => role == NodeRole.Hub ? "hub" : "replica";

    public static string Name(RaftRole role) => role switch
    {
        RaftRole.Leader => "leader",
        RaftRole.Follower => "follower",
        _ => "candidate",
    };
}
