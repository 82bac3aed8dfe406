using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Simulation.Shards;

/// <param name="Counts">How often each kind of thing has happened.</param>
internal sealed record ShardOutcome(IReadOnlyList<string> Wrong, IReadOnlyDictionary<string, int> Counts, string TraceHash);

/// <summary>
/// One history of a hub, three or four owners and an edge. It is a sequence of random steps on one thread. Further steps are taken while a node waits for the
/// answer to a call, and between the staging and the commit of a batch; that stands for the threads of real nodes.
/// </summary>
internal sealed class ShardSimulation : IDisposable
{
    private const int Steps = 150;
    private const string NeverWritten = "none";

    private static readonly string[] Keys = [.. Enumerable.Range(0, 10).Select(i => $"k{i}")];

    private readonly Simulator _simulator;
    private readonly Plant _plant;
    private readonly SimulatedRegion _region;
    private readonly ShardChecker _checker;
    private readonly Dictionary<string, int> _counts = [];
    private readonly LogPosition[] _sessions = new LogPosition[2];

    // Nodes with a read or a step of the mover, and with a batch, further up on the stack.
    private readonly HashSet<SimulatedNode> _fetching = [];
    private readonly HashSet<SimulatedNode> _applying = [];
    private bool _mayInterleave;

    // The backup, and the keys that were written since.
    private (SimulatedHub.Backup State, List<string> Lost)? _backup;

    // Null in a history without bulk transactions.
    private readonly SimulatedUpload? _upload;

    private ShardSimulation(Simulator simulator, Plant plant, bool hasBulk)
    {
        (_simulator, _plant) = (simulator, plant);
        _region = new(new VirtualClock(simulator)) { IsSingleThreaded = true };
        _checker = new(_region);
        _upload = hasBulk ? new(simulator, _region.Hub, Keys, plant) : null;
    }

    private Random Random => _simulator.Random;

    private SimulatedHub Hub => _region.Hub;

    private List<SimulatedNode> Live => _region.Nodes.FindAll(node => node.IsUp);

    public static ShardOutcome Run(int seed, Plant plant = Plant.None, TextWriter? text = null)
    {
        var trace = new Trace(text);
        using var simulation = new ShardSimulation(new(seed, trace), plant, hasBulk: seed >= Replay.FirstBulkSeed);
        try
        {
            simulation.Run();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            simulation._checker.Wrong.Add($"exception: {e}");
        }

        return new(simulation._checker.Wrong, simulation._counts, trace.Hash);
    }

    private void Run()
    {
        // When a generation of a cache is full depends on threads of RocksDB. So no cache fills up here, and Evict takes values away.
        foreach (var name in _simulator.Chance(0.5) ? "abce" : "abcde")
        {
            var node = _region.Add($"{name}", cacheBytes: _simulator.Chance(name == 'e' ? 0.8 : 0.2) ? 64 << 20 : 0, hotRows: _simulator.Chance(0.3) ? 4 : 0);
            node.AfterCall = Interleave;
            node.BeforeCall = _ =>
            {
                Interleave();
                return Task.CompletedTask;
            };
        }

        if (_upload is not null)
        {
            Hub.AllowBulk();
        }

        Array.ForEach(Keys, Write);
        _region.Level();
        Hub.Write(new(PlanShards()));
        for (var step = 0; step < Steps; step++)
        {
            _simulator.RunUntil(_simulator.Now + TimeSpan.FromSeconds(1), maxEvents: 0);
            _mayInterleave = true;
            Step();

            // A missing copy is followed until a reader notices it.
            if (_checker.Wrong.Exists(wrong => !wrong.StartsWith(ShardChecker.Copies, StringComparison.Ordinal)))
            {
                return;
            }
        }

        _mayInterleave = false;
        End();
    }

    private void Step()
    {
        switch (Random.Next(200))
        {
            case < 2:
                Outage();
                break;
            case < 4:
                BackUpOrRestore();
                break;
            case < 10:
                Revive(Pick(_region.Nodes));
                _region.IsCutOff &= _simulator.Chance(0.5);
                break;
            case < 14:
                HurryMove();
                break;
            case < 70:
                Read();
                break;
            default:
                SmallStep();
                break;
        }
    }

    /// <summary>One that can be taken in the middle of another.</summary>
    private void SmallStep()
    {
        var node = Pick(_region.Nodes);
        switch (Random.Next(100))
        {
            case < 16 when _upload is not null:
                Note(_upload.Step(), $"{Hub.Position.Revision}");
                break;
            case < 20:
                Write(Pick(Keys));
                break;
            case < 52:
                Replicate(node, Pick(Live) is var peer && (_region.IsCutOff || _simulator.Chance(0.2)) ? peer.Store : Hub.Store, Random.Next(1, 12), maySnapshot: _simulator.Chance(0.15));
                break;
            case < 76:
                Move(node, Random.Next(1, 5));
                break;
            case < 82:
                Administer();
                break;
            case < 90:
                Note("truncation", node.Name);
                node.Store.CutLog(new(node.Position.Revision.Next.Value - Random.Next(2)), CancellationToken.None);
                break;
            case < 91:
                Note("truncation", "hub");
                Hub.Store.CutLog(new(Math.Max(1, Hub.Position.Revision.Value - Random.Next(6))), CancellationToken.None);
                break;
            case < 96:
                Evict(node);
                break;
            case < 98 when Live.Count > 2:
                Note("kill", node.Name);
                node.IsUp = false;
                break;
            default:
                Note((_region.IsCutOff = !_region.IsCutOff) ? "cut off" : "connected");
                break;
        }
    }

    private void Interleave()
    {
        if (_mayInterleave && _simulator.Chance(0.5))
        {
            _mayInterleave = false;
            Note("interleaving");
            for (var steps = Random.Next(1, 5); steps > 0; steps--)
            {
                SmallStep();
            }

            _mayInterleave = true;
        }
    }

    private void Write(string key)
    {
        if (_simulator.Chance(0.1))
        {
            Hub.Delete(key);
        }
        else
        {
            Hub.Put(key, _simulator.Chance(0.1) ? 64 : 65);
        }

        Note("write", $"{key} at {Hub.Position.Revision}");
        _backup?.Lost.Add(key);
    }

    private void Replicate(SimulatedNode node, NodeStore source, int maxRecords = int.MaxValue, bool maySnapshot = true)
    {
        var (own, theirs) = (node.Position, source.Progress.Position);
        if (!node.IsUp || !(own.History == theirs.History ? theirs.Revision > own.Revision : theirs.History.Replaces(own.History)) || !_applying.Add(node))
        {
            return;
        }

        if (node.CanPull(source))
        {
            node.Pull(source, maxRecords, Interleave);
            Note("apply", $"{node.Name} to {node.Position.Revision}");
        }
        else if (maySnapshot)
        {
            var before = _checker.ValuesOf(node);
            if (_plant == Plant.SnapshotDropsValues && !_fetching.Contains(node))
            {
                node.Restart(path => Directory.Delete(path, recursive: true));
            }

            node.InstallSnapshotAsync(source).GetAwaiter().GetResult();
            Note(source == Hub.Store ? "snapshot of the hub" : "snapshot of a peer", $"{node.Name} to {node.Position.Revision}");
            _checker.OnSnapshot(node, before);
        }

        _applying.Remove(node);
        _checker.CheckRows(node);
    }

    private void Move(SimulatedNode node, int steps = 100)
    {
        if (!node.IsUp || !_fetching.Add(node))
        {
            return;
        }

        for (var result = MoveResult.Working; result == MoveResult.Working && steps-- > 0;)
        {
            result = Completed(node.Mover.StepAsync(CancellationToken.None).AsTask());
            Note($"mover {result}", node.Name);
        }

        _fetching.Remove(node);
        _checker.CheckRows(node);
    }

    /// <summary>The cache has other bytes for some keys, as after a write that it has missed; seldom all of it is gone.</summary>
    private void Evict(SimulatedNode node)
    {
        Note("eviction", node.Name);
        if (_simulator.Chance(0.1))
        {
            node.Store.Cache.Delete();
        }

        foreach (var key in Keys.Where(_ => _simulator.Chance(0.5)))
        {
            node.Store.Cache.Refresh(HubStore.Flags, Key.From(key).Span, new byte[65]);
        }
    }

    private void Revive(SimulatedNode node)
    {
        if (!node.IsUp)
        {
            Note("restart", node.Name);
            node.Restart();
        }
    }

    private ShardLayout PlanShards()
    {
        var owners = _region.Nodes[..^1].Select(node => node.Name).OrderBy(_ => Random.Next()).Take(Random.Next(3, 5)).ToList();
        var shards = Enumerable.Range(0, Random.Next(3, 7)).Select(shard => owners[shard % owners.Count] + owners[(shard + 1) % owners.Count]);
        return SimulatedRegion.Layout(string.Join(' ', shards), isCacheOnly: _simulator.Chance(0.1));
    }

    /// <summary>The next step of <c>qs region shard</c>, if it may be taken.</summary>
    private void Administer()
    {
        var map = Hub.Map;
        if (map.Table.Next is not { } next)
        {
            next = map.Table.Current.ShardCount > 0 && _simulator.Chance(0.15) ? ShardLayout.Unsharded : PlanShards();
            Hub.Write(_plant == Plant.MovesInOneStep ? new(next) : new(map.Table.Current, next));
            Note("move begun", $"{Hub.Position.Revision}");
        }
        else if (_simulator.Chance(0.05))
        {
            Hub.Write(new(map.Table.Current));
            Note("move cancelled", $"{Hub.Position.Revision}");
        }
        else if (Gaining(map.Table).TrueForAll(node => node.IsUp && node.Position.History == Hub.Position.History && node.Mover.Status is { IsSettled: true } status && status.Table == map.Revision))
        {
            Hub.Write(new(next));
            Note("move ended", $"{Hub.Position.Revision}");
        }
    }

    private List<SimulatedNode> Gaining(ShardTable table) => _region.Nodes.FindAll(node =>
    {
        var (now, then) = (new ShardMap(new(table.Current), node.Id, default), new ShardMap(new(table.Next ?? table.Current), node.Id, default));
        return Enumerable.Range(0, Limits.SlotCount).Any(slot => then.Keeps(slot) && !now.Keeps(slot));
    });

    /// <summary>By chance alone few moves would end within a history.</summary>
    private void HurryMove()
    {
        foreach (var node in _region.IsCutOff ? [] : Gaining(Hub.Map.Table))
        {
            Replicate(node, Hub.Store);
            Move(node);
        }

        Administer();
    }

    private void BackUpOrRestore()
    {
        if (_backup is not var (state, lost))
        {
            Note("backup", $"{Hub.Position.Revision}");
            _backup = (Hub.BackUpAsync().GetAwaiter().GetResult(), []);
            return;
        }

        Note("restore", $"{state.Position.Revision}");
        _backup = null;
        Hub.Restore(state);

        // Applications repeat what was lost, so the same key has the same revision with another value.
        lost.ForEach(Write);
    }

    private void Read()
    {
        var (node, session, scanLimit) = (_simulator.Chance(0.1) ? null : Pick(Live), Random.Next(_sessions.Length + 1), _simulator.Chance(0.2) ? Random.Next(1, 12) : 0);
        var requirement = session == _sessions.Length ? Reads.Eventual : new(ReadConsistency.Session, Hub.Store.Progress.Cluster, _sessions[session], false);
        var answer = Read(node, [.. Keys.Where(_ => _simulator.Chance(0.3)), NeverWritten], requirement, scanLimit);
        if (session < _sessions.Length)
        {
            _sessions[session] = _checker.CheckSession(node?.Name ?? "hub", _sessions[session], answer);
        }
    }

    /// <param name="node">Null for the hub.</param>
    private Answer Read(SimulatedNode? node, string[] keys, ReadRequirement requirement, int scanLimit = 0)
    {
        var (reads, before) = (node?.Reads ?? Hub.Reads, node?.Resolver.Counts.Sources);
        _fetching.UnionWith(node is null ? [] : [node]);
        var answer = Completed(scanLimit > 0 ? reads.ScanAsync(scanLimit, requirement) : reads.GetAsync(keys, requirement));
        _fetching.Clear();
        if (node is not null && before is not null)
        {
            var after = node.Resolver.Counts.Sources;
            Count("value from a cache", after.Cache - before.Cache);
            Count("value from an owner", after.Owner - before.Owner);
            Count("value from the log", after.Log - before.Log);
            Count("value from the upstream", after.Upstream - before.Upstream);
            answer = _plant == Plant.MatchesByRevision && !_region.IsCutOff ? MatchByRevision(node, answer) : answer;
        }

        Note($"read {answer.Status}", $"{node?.Name ?? "hub"} at {answer.Position.Revision}: {string.Join(' ', answer.Values.Select(value => value?.TrimEnd('.') ?? "-"))}");
        _checker.CheckAnswer(node?.Name ?? "hub", answer, scanLimit);
        return answer;
    }

    private Answer MatchByRevision(SimulatedNode node, Answer answer)
    {
        var (stubs, atHub) = (node.Keys(stubs: true), Hub.TruthAt(Hub.Position));
        return answer with { Rows = answer.Rows.ConvertAll(row => stubs.Contains(row.Key) && atHub.GetValueOrDefault(row.Key) is { } other && other.Revision == row.Revision ? other : row) };
    }

    /// <summary>The region is cut off and one node is dead. Once the others are level, each serves every value that one of them owes.</summary>
    private void Outage()
    {
        _mayInterleave = false;
        foreach (var node in _region.Nodes)
        {
            Revive(node);
            if (node.Position.History != Hub.Position.History)
            {
                Replicate(node, Hub.Store);
            }
        }

        var dead = Pick(_region.Nodes);
        Note("outage", dead.Name);
        (dead.IsUp, _region.IsCutOff) = (false, true);
        var furthest = Live.MaxBy(node => node.Position.Revision.Value)!;
        Live.ForEach(node => Replicate(node, furthest.Store));
        Live.ForEach(node => node.TruncateLog());
        Live.ForEach(node => Move(node, steps: Random.Next(12)));
        foreach (var node in Live)
        {
            foreach (var row in Hub.TruthAt(node.Position).Values)
            {
                // Without shards a node knows no owners.
                var isOwed = node.Map.Table.Current.ShardCount == 0 || row.Value!.Length <= 64 ? _checker.Owes(node, row) : Live.Exists(owner => _checker.Owes(owner, row));
                Count(isOwed ? "value owed in an outage" : "value not owed in an outage");
                _checker.Require(Read(node, [row.Key], Reads.Eventual).Status == ReadStatus.Ok || !isOwed, ShardChecker.Served, $"{node.Name} does not serve {row.Key} while {dead.Name} is dead");
            }
        }

        _region.IsCutOff = false;
    }

    /// <summary>Without faults every node settles, and serves every key from within the region.</summary>
    private void End()
    {
        _region.IsCutOff = false;
        _region.Nodes.ForEach(node => node.IsUp = true);
        _region.Nodes.ForEach(node => Replicate(node, Hub.Store));

        // Twice: a pass that has begun during a fault ends blocked.
        _region.Nodes.ForEach(node => Move(node));
        _region.Nodes.ForEach(node => Move(node));
        var table = Hub.Map.Table;
        foreach (var node in _region.Nodes)
        {
            _checker.Require(node.Mover.Status.IsSettled, ShardChecker.Table, $"{node.Name} does not settle: {node.Mover.Problem}");
            node.TruncateLog();
            _region.Nodes.ForEach(each => each.Asked.Clear());
            Read(node, [NeverWritten, .. Keys.Except(Hub.TruthAt(Hub.Position).Keys)], Reads.Eventual);
            _checker.Require(node.Asked.IsEmpty, ShardChecker.Upstream, $"{node.Name} has asked others for absent keys");
            _checker.Require(Read(node, Keys, Reads.Eventual).Status == ReadStatus.Ok, ShardChecker.Served, $"{node.Name} does not serve all keys in the end");
            _checker.Require(
                table.Current.IsCacheOnly || !_region.Nodes.Exists(each => each.Asked.Contains(SimulatedNode.Hub)), ShardChecker.Upstream,
                $"a read at {node.Name} has reached the hub from a level region with complete copies");
        }
    }

    private static T Completed<T>(Task<T> task) => task.IsCompleted ? task.GetAwaiter().GetResult() : throw new InvalidOperationException("A step waits for another thread.");

    private T Pick<T>(IReadOnlyList<T> items) => items[Random.Next(items.Count)];

    private void Count(string what, long times = 1) => _counts[what] = _counts.GetValueOrDefault(what) + (int)times;

    private void Note(string what, string details = "")
    {
        Count(what);
        Count($"{what} during an upload", _upload?.IsOpen == true ? 1 : 0);
        _simulator.Note($"{what} {details}");
    }

    public void Dispose() => _region.Dispose();
}
