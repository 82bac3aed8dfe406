using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>
/// A cluster of hosts under load, and the steps of a test: inject faults, hold them, heal them, wait until all is in sync.
/// </summary>
internal sealed class HostRun(HostCluster cluster, Journal journal, int seed, CancellationToken stop) : IAsyncDisposable
{
    private static readonly TimeSpan ProbePeriod = TimeSpan.FromSeconds(1);

    private readonly List<string> _failures = [];
    private readonly List<IFault> _faults = [];
    private readonly Dictionary<Host, int> _exitsChecked = [];
    private HostLoad? _load;
    private Host? _leader;

    public HostCluster Cluster => cluster;

    public Journal Journal => journal;

    public int Seed => seed;

    public CancellationToken Stop => stop;

    public CallLog Log { get; } = new();

    public HostLoad Load => _load ?? throw new InvalidOperationException("The load is stopped.");

    /// <summary>Null until <see cref="ShardAsync"/>.</summary>
    public ShardedRegion? Sharded { get; private set; }

    public IReadOnlyList<string> Failures => _failures;

    /// <summary>Nodes that run without usable data, and so need not serve. Cleared when all is in sync again.</summary>
    public HashSet<Host> Waiting { get; } = [];

    /// <summary>Exits that the present faults explain; any other one fails the run. Cleared when all is in sync again.</summary>
    public HashSet<(Host Host, int Code)> AllowedExits { get; } = [];

    public async Task StartAsync()
    {
        await cluster.StartAsync(stop);
        await Convergence.WaitAsync(this, cluster.Nodes);
        StartLoad();
        await Availability.WritesAsync(Load.Clients, Limits.GiveUp, stop);
        await StatusCheck.HealthyAsync(this);
        journal.Say("started");
    }

    /// <summary>Makes all nodes of eu owners, and writes values of which each node keeps only a part. From then on the checks include them.</summary>
    public async Task<ShardedRegion> ShardAsync(long bytes)
    {
        Sharded = new(this, bytes);
        await Sharded.ChangeAsync("set", "--owners", string.Join(',', Sharded.Nodes));
        await Sharded.FillAsync();
        return Sharded;
    }

    /// <param name="deadline">Of each call; null for <see cref="Limits.Call"/>.</param>
    public void StartLoad(TimeSpan? deadline = null) => _load = HostLoad.Start(cluster, Log, seed, deadline ?? Limits.Call);

    public async Task StopLoadAsync()
    {
        await (_load?.DisposeAsync() ?? ValueTask.CompletedTask);
        _load = null;
    }

    /// <summary>
    /// Hosts by words with spaces between: the name of a node or region, <c>hosts</c> for all, and <c>leader</c> or
    /// <c>follower</c> for a member that had this role before the present faults.
    /// </summary>
    public IReadOnlyList<Host> Find(string words) =>
    [
        .. words.Split(' ').SelectMany(word => word switch
        {
            "leader" => [_leader!],
            "follower" => [cluster.Hubs.First(hub => hub != _leader)],
            "hosts" => cluster.Hosts,
            _ => cluster.Nodes.Where(node => node.Name == word || node.Region == word).ToList() is { Count: > 0 } nodes
                ? (IEnumerable<Host>)nodes
                : throw new ArgumentException($"No host is called '{word}'."),
        }).Distinct(),
    ];

    /// <summary>Adds faults to the present ones.</summary>
    public async Task InjectAsync(params IEnumerable<IFault> faults)
    {
        if (_faults.Count == 0)
        {
            _leader = await cluster.LeaderAsync(stop);
        }

        foreach (var fault in faults)
        {
            journal.Say($"inject: {fault} (leader: {_leader})");
            _faults.Add(fault);
            await fault.InjectAsync(this);
        }
    }

    /// <summary>
    /// Keeps the faults for at least this long. Meanwhile every running node must answer local reads, a connected majority must take
    /// writes, and no process may exit.
    /// </summary>
    /// <param name="probe">Is called about once a second, with the time since the start.</param>
    public async Task HoldAsync(TimeSpan duration, Func<TimeSpan, Task>? probe = null)
    {
        var expected = Expectations.Of(cluster, Waiting);
        var stranded = expected.Stranded.Where(node => Sharded?.FullCopies.Contains(node.Name) == false).ToList();
        var start = TimeProvider.System.GetTimestamp();
        using var timer = new PeriodicTimer(ProbePeriod);
        var writes = Availability.WritesAsync(Load.At(expected.Writers), Limits.Write, stop);
        try
        {
            while (TimeProvider.System.GetElapsedTime(start) < duration || !writes.IsCompleted)
            {
                await Task.WhenAll(
                    Availability.LocalReadsAsync(Load.At(expected.Readers.Except(stranded)), Limits.LocalRead, stop),
                    Sharded?.ProbeAsync(expected.Readers, stranded) ?? Task.CompletedTask);
                await (probe?.Invoke(TimeProvider.System.GetElapsedTime(start)) ?? Task.CompletedTask);
                CheckExits();
                await timer.WaitForNextTickAsync(stop);
            }
        }
        finally
        {
            await writes.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await writes;
        if (duration > Limits.Write)
        {
            await Availability.WritesAsync(Load.At(expected.Writers), Limits.Write, stop);
        }
    }

    /// <summary>Ends all faults, the last one first.</summary>
    public async Task HealAsync()
    {
        foreach (var fault in Enumerable.Reverse(_faults))
        {
            await fault.HealAsync(this);
        }

        _faults.Clear();
        journal.Say("healed");
    }

    /// <summary>
    /// Waits until all nodes are in sync, all clients work, and <c>qs status</c> agrees. Returns how long the nodes took.
    /// </summary>
    public async Task<TimeSpan> SettleAsync()
    {
        var start = TimeProvider.System.GetTimestamp();
        await Convergence.WaitAsync(this, cluster.Nodes);
        var took = TimeProvider.System.GetElapsedTime(start);
        journal.Say($"in sync after {Journal.Text(took)}");
        Expect(took <= Limits.Sync, $"In sync within {Journal.Text(Limits.Sync)} of the healing", Journal.Text(took));
        foreach (var client in Load.Clients)
        {
            client.IsSuspended = false;
        }

        await Task.WhenAll(Availability.SessionReadsAsync(Load.Clients, Limits.Write, stop), StatusCheck.HealthyAsync(this));

        // The next faults may rely on every copy.
        await (Sharded?.SettledAsync() ?? Task.CompletedTask);
        CheckExits();
        Waiting.Clear();
        AllowedExits.Clear();
        return took;
    }

    public async Task<TimeSpan> HealAndSettleAsync()
    {
        await HealAsync();
        return await SettleAsync();
    }

    /// <summary>Records each exit since the last call that no fault explains.</summary>
    public void CheckExits()
    {
        foreach (var host in cluster.Hosts)
        {
            var exits = host.Service.Exits.ToList();
            foreach (var code in exits.Skip(_exitsChecked.GetValueOrDefault(host)))
            {
                Expect(AllowedExits.Contains((host, code)), "No process exits", $"{host} exited with {code}");
            }

            _exitsChecked[host] = exits.Count;
        }
    }

    /// <summary>An assertion with a name. If it does not hold, the run continues and fails at its end.</summary>
    public void Expect(bool holds, string name, object? found)
    {
        if (!holds)
        {
            _failures.Add($"{name}: violated by {found}");
            journal.Say($"FAILED: {_failures[^1]}");
        }
    }

    /// <summary>As <see cref="Expect"/>, for a check that waits and times out.</summary>
    public async Task ExpectAsync(string name, Task check)
    {
        try
        {
            await check;
        }
        catch (TimeoutException e)
        {
            Expect(false, name, e.Message);
        }
    }

    /// <summary>Records why the run cannot continue.</summary>
    public void Fail(string why)
    {
        CheckExits();
        _failures.Add(why);
    }

    /// <summary>Stops the load, and compares the data of each running node with what clients were told.</summary>
    public async Task CheckDataAsync()
    {
        await StopLoadAsync();
        var nodes = cluster.Nodes.Where(node => node.IsUp).ToList();
        await Convergence.WaitAsync(this, nodes);
        foreach (var node in nodes)
        {
            _failures.AddRange(await Safety.OfDataAsync(cluster, node, Log));
        }
    }

    /// <summary>Gives all calls to the checkers. The load must be stopped.</summary>
    public void CheckReplies()
    {
        _failures.AddRange(Safety.OfReplies(Log));
        var calls = Log.Calls;
        var acknowledged = calls.Where(call => call.IsAcknowledgedWrite).ToList();
        journal.Say(
            $"{calls.Count} calls: {acknowledged.Count} acknowledged writes, {acknowledged.Count(Log.IsDropped)} dropped by restores; "
            + $"{calls.Count(call => call.Reply.Outcome == CallOutcome.Unknown)} of unknown outcome; "
            + $"{calls.Count(call => call.Kind != CallKind.Write && call.Reply.IsDone)} answered reads");
    }

    /// <summary>Stops all clients.</summary>
    public async ValueTask DisposeAsync()
    {
        await StopLoadAsync();
        await (Sharded?.DisposeAsync() ?? ValueTask.CompletedTask);
    }
}
