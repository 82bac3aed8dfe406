using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Local;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;
using Quicksilver.Testing.Checkers;

namespace Quicksilver.Processes.Tests;

/// <summary>A local cluster of real processes for one test, on ports and in a directory of its own.</summary>
public sealed class ProcessCluster : IAsyncDisposable
{
    private readonly TempDirectory _directory = new();

    private readonly MemberNetwork? _network;

    private readonly Func<string, IEnumerable<string>>? _under;

    private ProcessCluster(
        int hubs, string[] regions, int replicasPerRegion, MemberNetwork? network, Func<string, IEnumerable<string>>? under,
        Func<ClusterOptions, ClusterOptions>? place)
    {
        _network = network;
        _under = under;
        var options = new ClusterOptions
        {
            Hubs = hubs,
            Regions = regions,
            ReplicasPerRegion = replicasPerRegion,
            Data = _directory.Sub("cluster"),
            Tls = Environment.GetEnvironmentVariable("QUICKSILVER_TEST_TLS") == "1",
            BasePort = Ports.FreeRange(4 * (hubs + (regions.Length * replicasPerRegion))),
            Addresses = network is null ? [] : [.. Enumerable.Range(0, hubs).Select(network.AddressOf)],
        };
        Nodes = LocalCluster.Create(place?.Invoke(options) ?? options, TimeProvider.System);
    }

    public LocalCluster Nodes { get; }

    public string Sub(string name) => _directory.Sub(name);

    /// <summary>What a client of this cluster shows; null while a node has no TLS.</summary>
    public string? Certificate => Nodes.Layout.Nodes.All(node => node.Certificate is not null) ? Nodes.Administrator : null;

    /// <param name="network">Where the hub nodes are to be; null for this machine's loopback.</param>
    /// <param name="under">A command to start each node under; null for none.</param>
    /// <param name="prepare">What is done before the nodes are started; null for nothing.</param>
    /// <param name="place">Chooses other addresses and ports; null for free ports.</param>
    public static async Task<ProcessCluster> StartAsync(
        CancellationToken stop, int hubs = 3, string[]? regions = null, MemberNetwork? network = null, Func<string, IEnumerable<string>>? under = null,
        Func<LocalCluster, Task>? prepare = null, int replicasPerRegion = 1, Func<ClusterOptions, ClusterOptions>? place = null)
    {
        var cluster = new ProcessCluster(hubs, regions ?? ["eu", "us"], replicasPerRegion, network, under, place);
        await (prepare?.Invoke(cluster.Nodes) ?? Task.CompletedTask);
        try
        {
            foreach (var node in cluster.Nodes.Layout.Nodes)
            {
                cluster.Start(node.Node);
            }

            await cluster.ReadyAsync(stop);
            return cluster;
        }
        catch
        {
            // Nobody else has it yet.
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Waits until all nodes are ready.</summary>
    public Task ReadyAsync(CancellationToken stop) => Nodes.ReadyAsync(Nodes.Layout.Nodes.Select(node => node.Node), ChildProcess.Limit, stop);

    /// <summary>Starts a node that does not run, in its place in the network, under what all are started under.</summary>
    public void Start(string node) => Nodes.Start(node, Under(node));

    private string[] Under(string node) => [.. _network?.Under(IndexOf(node)) ?? [], .. _under?.Invoke(node) ?? []];

    /// <summary>The place of a node among all.</summary>
    public int IndexOf(string node) => Nodes.Layout.Nodes.Select(other => other.Node).ToList().IndexOf(node);

    /// <summary>A client of its own session, over one node or, by default, over any hub node.</summary>
    public QuicksilverClient Connect(TimeSpan deadline, params string[] nodes)
    {
        var options = new QuicksilverClientOptions { Deadline = deadline, Certificate = Certificate };
        foreach (var node in nodes.Length > 0 ? nodes : Nodes.Hubs.ToArray())
        {
            options.Gateways.Add(Nodes[node].Gateway);
        }

        return new(options, TimeProvider.System, NullLoggerFactory.Instance);
    }

    /// <summary>Starts <c>qs</c> as a process against a node.</summary>
    public ChildProcess StartQs(string node, params string[] args) =>
        ChildProcess.Start("Quicksilver.Cli", "qs", [.. args, "--gateway", Nodes[node].Gateway, .. Certificate is { } certificate ? (string[])["--certificate", certificate] : []]);

    /// <summary>Starts a node again whenever its process has ended, as a supervisor does in production.</summary>
    public Task SuperviseAsync(string node, CancellationToken end) => Task.Run(
        async () =>
        {
            using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
            try
            {
                while (await timer.WaitForNextTickAsync(end))
                {
                    Nodes.StartAgain(node, Under(node));
                }
            }
            catch (OperationCanceledException) when (end.IsCancellationRequested)
            {
                // The test is over.
            }
        },
        CancellationToken.None);

    /// <summary>Starts every node that does not run, and wakes up those that were paused.</summary>
    public void StartEnded()
    {
        foreach (var node in Nodes.Layout.Nodes)
        {
            Nodes.Resume(node.Node);
            Nodes.StartAgain(node.Node, Under(node.Node));
        }
    }

    /// <summary>As <see cref="SuperviseAsync"/>, until it is disposed.</summary>
    public IAsyncDisposable Supervised(string node) => new Supervisor(this, node);

    private sealed class Supervisor : IAsyncDisposable
    {
        private readonly CancellationTokenSource _end = new();
        private readonly Task _loop;

        public Supervisor(ProcessCluster cluster, string node) => _loop = cluster.SuperviseAsync(node, _end.Token);

        public async ValueTask DisposeAsync()
        {
            await _end.CancelAsync();
            await _loop;
            _end.Dispose();
        }
    }

    internal ClusterInspector Inspector => new([.. Nodes.Layout.Nodes.Select(node => node.Gateway)], TimeProvider.System, NullLoggerFactory.Instance) { Certificate = Certificate };

    /// <summary>For nodes that run, or soon will: on a busy machine a connection may take longer than the five seconds that others have.</summary>
    private ClusterInspector Patient(IReadOnlyCollection<string> nodes) => new(
        [.. nodes.Select(node => Nodes[node].Gateway)], TimeProvider.System, NullLoggerFactory.Instance) { Certificate = Certificate, Timeout = Eventually.Deadline };

    /// <summary>What a node says of itself, asked at its own gateway; null where it does not answer at this moment, which is for polls.</summary>
    internal Task<Quicksilver.Client.NodeStatus?> FindStatusAsync(string node, CancellationToken stop) =>
        FindStatusAsync(node, new([Nodes[node].Gateway], TimeProvider.System, NullLoggerFactory.Instance) { Certificate = Certificate }, stop);

    private static async Task<Quicksilver.Client.NodeStatus?> FindStatusAsync(string node, ClusterInspector inspector, CancellationToken stop)
    {
        try
        {
            return (await inspector.StatusAsync(stop)).Nodes.FirstOrDefault(status => status.Node.Value == node);
        }
        catch (QuicksilverException)
        {
            return null;
        }
    }

    /// <summary>What a node says of itself; waits until it does.</summary>
    internal async Task<Quicksilver.Client.NodeStatus> StatusAsync(string node, CancellationToken stop)
    {
        Quicksilver.Client.NodeStatus? status = null;
        await Eventually.TrueAsync(
            async () => (status = await FindStatusAsync(node, Patient([node]), stop)) is not null, $"what {node} says of itself", stop, ChildProcess.Limit);
        return status!;
    }

    /// <summary>
    /// Waits until hub nodes follow a leader, or lead. A change of the members is refused while one that is needed for a majority does not
    /// say so within a second.
    /// </summary>
    public Task FollowingAsync(IReadOnlyCollection<string> hubs, CancellationToken stop)
    {
        var inspector = Patient(hubs);
        return Eventually.TrueAsync(
            async () =>
            {
                try
                {
                    var nodes = (await inspector.StatusAsync(stop)).Nodes;
                    return hubs.All(hub => nodes.Any(
                        node => node.Node.Value == hub && node.RaftRole is Quicksilver.Client.RaftRole.Leader or Quicksilver.Client.RaftRole.Follower));
                }
                catch (QuicksilverException)
                {
                    return false;
                }
            },
            $"{string.Join(" and ", hubs)} leading or following", stop, ChildProcess.Limit);
    }

    /// <summary>
    /// Runs <c>qs hub</c> until it is done, or refused for another reason than that somebody was slow. Returns its exit code and what it said.
    /// </summary>
    /// <param name="gateway">The hub node that is asked.</param>
    /// <param name="following">Who must follow a leader, or lead, before it is asked.</param>
    public async Task<(int Code, string Said)> HubAsync(string gateway, IReadOnlyCollection<string> following, CancellationToken stop, params string[] args)
    {
        // A member that does not describe itself within a second counts as one that does not answer, and a transfer gives up after five elections
        // that others won. Refused means that nothing was begun.
        string[] slow = ["does not respond", "cannot take over leadership: no response", "won the election each time"];
        for (var tries = 1; ; tries++)
        {
            await FollowingAsync(following, stop);

            // A command connects anew, for which a machine that others use may need more than the usual ten seconds.
            string[] patient = ["--timeout", "60", .. args[0] == "transfer" ? (string[])["--wait", "60"] : []];
            await using var qs = StartQs(gateway, ["hub", .. args, .. patient]);
            var code = await qs.WaitAsync(stop);
            var said = $"{qs.Output} {qs.Errors}";
            if (code != 1 || tries == 10 || !slow.Any(text => said.Contains(text, StringComparison.Ordinal)))
            {
                return (code, said);
            }

            TestContext.Current.TestOutputHelper?.WriteLine($"qs hub {string.Join(' ', args)}: {said.Trim()}");
        }
    }

    /// <summary>For changes of the members of the hub, over any of its nodes.</summary>
    internal HubAdministrator Administrator => new([.. Nodes.Hubs.Select(hub => Nodes[hub].Gateway)], TimeProvider.System, NullLoggerFactory.Instance) { Certificate = Certificate };

    /// <summary>The hub node that leads a majority; waits for one.</summary>
    public async Task<string> LeaderAsync(CancellationToken stop)
    {
        await using var administrator = Administrator;
        return (await administrator.MembersAsync(ChildProcess.Limit, stop)).Leader.Value;
    }

    /// <summary>
    /// Waits until all nodes are at one position and could be compared there, and returns its revision. A node that cannot be asked
    /// is waited for; one that differs is a failure at once.
    /// </summary>
    public async Task<Revision> EqualAsync(CancellationToken stop)
    {
        var count = Nodes.Layout.Nodes.Count;
        var last = "";
        Verification? verification = null;
        var inspector = Patient([.. Nodes.Layout.Nodes.Select(node => node.Node)]);
        try
        {
            await Eventually.TrueAsync(
                async () =>
                {
                    // Each node waits some seconds until it has what the furthest one had.
                    verification = await inspector.VerifyAsync(stop);
                    last = $"{string.Join("; ", verification.Nodes)} {string.Join("; ", verification.Unreachable)}";
                    return verification.Different.Count > 0 || (verification.IsEqual && verification.Nodes.Count == count);
                },
                $"{count} nodes at one position", stop, ChildProcess.Limit);
        }
        catch (TimeoutException e)
        {
            var logs = Nodes.Layout.Nodes.Select(node => $"--- {node.Node}{(Nodes.IsRunning(node.Node) ? "" : " (not running)")}\n{Nodes.LogEnd(node.Node, 6)}");
            throw new TimeoutException($"{e.Message} Last seen: {last}\n{string.Join('\n', logs)}", e);
        }

        Assert.True(verification!.IsEqual, last);
        return verification.At;
    }

    /// <summary>Stops the hub nodes and looks at their logs: dense, alike, every operation once, and all that was acknowledged.</summary>
    public async Task RightLogsAsync(IEnumerable<AcknowledgedWrite> acknowledged, CancellationToken stop)
    {
        var logs = new Dictionary<string, IReadOnlyList<LoggedWrite>>();
        foreach (var hub in Nodes.Hubs)
        {
            await Nodes.StopAsync(hub, stop);
            using var data = DataDirectory.Take(Nodes.DataOf(hub));
            using var store = NodeStore.Open(data, new() { Node = NodeId.Parse(hub) });
            using var view = store.AcquireView();
            logs.Add(hub, LogChecks.Read(view));
        }

        // Members that were killed have applied less than the one that led: the longest has what was acknowledged.
        var (first, log) = logs.MaxBy(member => member.Value.Count);
        var wrong = new List<string>();
        foreach (var (node, other) in logs)
        {
            wrong.AddRange(LogChecks.Dense(node, other));
            wrong.AddRange(LogChecks.Agree(first, log, node, other));
        }

        wrong.AddRange(LogChecks.Once(log));
        wrong.AddRange(LogChecks.Durable(log, acknowledged));
        Assert.True(
            wrong.Count == 0,
            $"{wrong.Count} faults in logs that end at {string.Join(", ", logs.Select(member => $"{member.Key} {member.Value[^1].Revision}"))}:\n{string.Join('\n', wrong.Take(20))}");
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(Nodes.Layout.Nodes.Select(node => Nodes.KillAsync(node.Node, CancellationToken.None)));
        _directory.Dispose();
    }
}
