using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>
/// Goal: the periodic work of a node runs in a BackgroundLoop, which reports its failures. Method: a hand-written loop needs a timer or a
/// delay, so each file of a node that has one is listed with its reason.
/// </summary>
public sealed partial class LoopTests
{
    private static readonly string[] Projects = ["Storage", "Sequencing", "Replication", "Replica", "Grains", "Hosting"];

    private static readonly string[] Allowed =
    [
        // The loop, and waits within its steps.
        "BackgroundLoop", "AccessFollower", "FileMembershipTable", "RolloutDriver", "Scrubber",

        // Drivers of Raft. A member stops if they end.
        "Failover", "MemberDriver", "RaftNetwork", "RaftSession", "RequestWatch", "Sequencer",

        // Drivers of the pull and of links. The node's state says if it does not replicate.
        "LinkFollower", "PeerLink", "RegionRelays", "Replicator", "RosterExchange", "SnapshotDownload", "UpstreamLink", "UpstreamPolicy",

        // Passes on the timers of Orleans.
        "SteadyTime",

        // Waits that end with a request.
        "AccessSource", "Database", "GrpcHealth", "HandOverWait", "LocalWatch", "LogSource", "PullSteering", "RevisionWaiters",
        "WaitingWatch", "WatchRouter",

        // Waits that end with the start.
        "HubHome", "NodeSecurity", "PortCheck", "QuicksilverProcess", "QuicksilverReplica", "StartingServer",
    ];

    [Fact]
    public void Only_listed_files_of_a_node_have_timers_or_delays()
    {
        var found = Projects
            .SelectMany(project => Directory.EnumerateFiles(Repository.PathOf("src", project), "*.cs", SearchOption.AllDirectories))
            .Where(file => Wait().IsMatch(File.ReadAllText(file))).Select(Path.GetFileNameWithoutExtension).ToList();
        var unlisted = string.Join(", ", found.Except(Allowed));
        Assert.True(unlisted == "", $"{unlisted}: use a BackgroundLoop for periodic work. List any other wait in this test.");
        Assert.Empty(Allowed.Except(found));
    }

    [GeneratedRegex(@"Task\.Delay\(|PeriodicTimer|CreateTimer\(|new Timer\(|RegisterGrainTimer|: BackgroundService")]
    private static partial Regex Wait();
}
