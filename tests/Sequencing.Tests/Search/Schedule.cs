using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests.Search;

/// <summary>
/// Runs rounds on a hub, and checks after each: a majority elects a leader without the others, no acknowledged write is lost, every approved node becomes a
/// voter, and no node ends or demands a repair without a reason.
/// </summary>
internal sealed class Schedule(SearchHub hub, SearchLog log, CancellationToken stop)
{
    /// <summary>After this an operation counts as stopped by its faults. No check depends on it.</summary>
    private static readonly TimeSpan OperationTime = TimeSpan.FromSeconds(3);

    private const int MissedWrites = 60;

    private readonly HashSet<SearchNode> _wiped = [];

    /// <summary>The choices of a schedule follow from its seed; the timing of its threads does not.</summary>
    public static async Task<SearchLog> RunAsync(int seed, CancellationToken stop)
    {
        var random = new Random(seed);
        int[] sizes = [1, 1, 3, 3, 5];
        var size = sizes[random.Next(sizes.Length)];
        var options = new RaftLogOptions { CutAfterEntries = random.Next(3) == 0 ? 40 : 50_000, MaxRequestBytes = random.Next(2) == 0 ? 1 : 1 << 20 };
        var rounds = 0;
        return await RunAsync(size, options, isSilent: random.Next(2) == 0, members => rounds++ < 3 ? Round.Draw(random, members) : null, stop);
    }

    /// <param name="next">The next round for a hub of so many members; null at the end.</param>
    public static async Task<SearchLog> RunAsync(int size, RaftLogOptions options, bool isSilent, Func<int, Round?> next, CancellationToken stop)
    {
        var log = new SearchLog();
        log.Note($"{size} members; log truncated after {options.CutAfterEntries} entries; requests of {options.MaxRequestBytes} bytes");
        await using var hub = new SearchHub(options, isSilent, log);
        var schedule = new Schedule(hub, log, stop);
        try
        {
            await hub.FormAsync(size, stop);
            while (log.Violations.Count == 0 && next(hub.Applied.Members.Count) is { } round)
            {
                await schedule.RunAsync(round);
            }
        }
        catch (TimeoutException e)
        {
            log.Violation($"{e.Message} {schedule.Describe()}");
        }

        return log;
    }

    private async Task RunAsync(Round round)
    {
        var cast = await CastAsync(round);
        log.Note($"round on {hub.Applied.Members.Count} members: {round}. {string.Join(", ", cast.Select(role => $"{role.Key} {role.Value.Name}"))}");
        await OperateAsync(round, cast);
        var leader = hub.Leader ?? cast[Role.Leader];
        log.Note($"a write is {(await hub.TryWriteAsync(stop) ? "acknowledged" : "not acknowledged")}");

        // Nothing moves while the nodes to stop are selected.
        var crashed = hub.Traps.Disarm();
        hub.Nodes.ToList().ForEach(node => hub.Network.Cut(node.Name, bothWays: true));
        await Task.WhenAll(crashed.Distinct().Select(node => node.KillAsync()));
        var stopped = await StopMinorityAsync(round, leader);
        Resume(crashed.Except(stopped));
        await CheckWritesAsync("a leader of a connected majority");
        if (log.Violations.Count == 0)
        {
            Resume(stopped);
            await SettleAsync();
        }
    }

    private async Task<Dictionary<Role, SearchNode>> CastAsync(Round round)
    {
        SearchNode? leader = null;
        await Eventually.TrueAsync(() => (leader = hub.Leader) is not null, "a leader", stop);
        var voters = hub.Applied.Members;
        var followers = Rotate(hub.Nodes.Where(node => node != leader && voters.Contains(node.Address)), round.Pick);
        var subject = round.Operation == Operation.Add ? hub.Nodes.First(node => !voters.Contains(node.Address)) : followers[0];
        followers.Remove(subject);
        var cast = new Dictionary<Role, SearchNode> { [Role.Leader] = leader!, [Role.Subject] = subject };
        foreach (var (role, node) in new[] { Role.Follower, Role.OtherFollower }.Zip(followers))
        {
            cast[role] = node;
        }

        return cast;
    }

    private static List<SearchNode> Rotate(IEnumerable<SearchNode> nodes, int by)
    {
        var all = nodes.ToList();
        return [.. all.Select((_, i) => all[(i + by) % all.Count])];
    }

    private async Task OperateAsync(Round round, Dictionary<Role, SearchNode> cast)
    {
        var subject = cast[Role.Subject];
        if (round.Operation == Operation.Lag)
        {
            hub.Network.Cut(subject.Name, bothWays: true);
            var written = 0;
            await Eventually.TrueAsync(async () => (written += await hub.TryWriteAsync(stop) ? 1 : 0) == MissedWrites, "writes without one member", stop);
        }
        else if (round.Operation == Operation.Wipe)
        {
            await subject.WipeAsync();
            _wiped.Add(subject);
        }

        hub.Traps.Arm(round, cast, hub.Applied);
        hub.Network.Heal(subject.Name);
        hub.Start(subject);
        var isDone = round.Operation == Operation.Lag || await hub.TryChangeAsync(
            (leader, limit) => round.Operation == Operation.Add
                ? leader.InviteAsync(subject.Address, limit)
                : leader.RemoveAsync(subject.Name, invite: round.Operation != Operation.Remove, limit),
            stop);
        log.Note($"the operation is {(isDone ? "accepted" : "not confirmed")}");
        var start = TimeProvider.System.GetTimestamp();
        await Eventually.TrueAsync(
            () => hub.Traps.AllFired || TimeProvider.System.GetElapsedTime(start) > OperationTime || (round.Operation == Operation.Remove && isDone),
            "the faults", stop);
    }

    /// <summary>Stops nodes as long as the others are a majority of the applied membership, and of each that may replace it.</summary>
    private async Task<List<SearchNode>> StopMinorityAsync(Round round, SearchNode leader)
    {
        var applied = hub.Applied;
        var memberships = hub.Traps.AppendedAfter(applied.AsOf).Append([.. applied.Members.Select(member => member.Node)]).ToList();
        var left = hub.Nodes.Where(node => node.HasVotes).ToList();
        var order = round.StopsLongestLogs ? left.OrderByDescending(node => node.LastIndex) : Rotate(left, round.Pick).OrderByDescending(node => node == leader);
        var stopped = new List<SearchNode>();
        foreach (var node in order.Where(node => node.IsStarted || memberships.Exists(voters => voters.Contains(node.Name))).ToList())
        {
            if (memberships.TrueForAll(voters => 2 * left.Count(other => other != node && voters.Contains(other.Name)) > voters.Count))
            {
                left.Remove(node);
                stopped.Add(node);
            }
        }

        log.Note($"memberships {string.Join(" | ", memberships.Select(voters => string.Join(' ', voters)).Distinct())}; stopping {string.Join(' ', stopped.Select(node => node.Name))}");
        await Task.WhenAll(stopped.Select(node => node.KillAsync()));
        return stopped;
    }

    private void Resume(IEnumerable<SearchNode> nodes)
    {
        hub.Nodes.ToList().ForEach(node => hub.Network.Heal(node.Name));
        nodes.ToList().ForEach(hub.Start);
    }

    private async Task CheckWritesAsync(string what)
    {
        List<string>? missing = null;
        await Eventually.TrueAsync(
            async () =>
            {
                var leader = hub.Leader;
                if (await hub.TryWriteAsync(stop) && leader == hub.Leader && leader?.Store is { } store)
                {
                    missing = hub.MissingIn(store);
                }

                return missing is not null || log.Violations.Count > 0;
            },
            what, stop);
        if (missing is [_, ..])
        {
            log.Violation($"acknowledged writes were lost: {string.Join(' ', missing)}. {Describe()}");
        }
    }

    /// <summary>The operator repairs what was wiped, and wipes what was removed. Then all approved nodes must vote, and have all writes.</summary>
    private async Task SettleAsync()
    {
        await Eventually.TrueAsync(async () => log.Violations.Count > 0 || await IsSettledAsync(), "all approved nodes as voters, with all writes", stop);
        var voters = hub.Applied.Members;
        await Task.WhenAll(hub.Nodes.Where(node => !voters.Contains(node.Address)).Select(node => node.WipeAsync()));
        _wiped.Clear();
        log.Note("settled");
    }

    private async Task<bool> IsSettledAsync()
    {
        HubConfiguration? agreed = null;
        async Task<string?> ReadAsync(HubEngine leader, CancellationToken limit)
        {
            agreed = await leader.Sequencer.ReadBarrierAsync(limit) is null ? null : leader.Agreed;
            return null;
        }

        if (!await hub.TryChangeAsync(ReadAsync, stop) || agreed is null)
        {
            return false;
        }

        var voters = hub.Nodes.Where(node => agreed.Members.Contains(node.Address)).ToList();
        if (voters.Find(node => !node.HasVotes) is { } lost)
        {
            if (!_wiped.Contains(lost))
            {
                // It has archived its data, because the membership that was read a moment ago is outdated.
                return false;
            }

            await hub.TryChangeAsync((leader, limit) => leader.RemoveAsync(lost.Name, invite: true, limit), stop);
            return false;
        }

        return agreed.Invited.Count == 0 && voters.TrueForAll(node =>
            node is { Engine.HasCaughtUp: true, Store: { } store } && node.Applied.Members.SequenceEqual(agreed.Members) && hub.MissingIn(store).Count == 0);
    }

    private string Describe() => string.Join("; ", hub.Nodes.Where(node => node.IsStarted).Select(node =>
        $"{node.Name}: {(node.Engine is { } engine ? engine.Raft.Leadership.ToString() : "starting")}, log to {node.LastIndex}, "
        + $"voters {string.Join(' ', node.Applied.Members.Select(member => member.Node))}"));
}
