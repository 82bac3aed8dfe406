using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// The steps of one seed. The first ring waits for an approval and the second bakes for an hour, so only these steps move a change.
/// </summary>
/// <param name="story">Gets a line for each step.</param>
internal sealed class Incident(LiveCluster cluster, OnCall person, Random random, List<string> story)
{
    private const string Flag = "sale";

    private static readonly string[] s_keys = [Flag, "price", "limit", "route"];

    private readonly Withdrawals _withdrawals = new();
    private readonly List<WatchedRegion> _regions = [];

    /// <summary>The head of the repository, and what the pipeline has applied of it.</summary>
    private Values _git = new(new Dictionary<string, string> { [Flag] = "on", ["price"] = "0", ["limit"] = "0", ["banner"] = "0" }), _applied = null!;

    /// <summary>The last merge that changed a key: what git had before, and the hub's revision before it.</summary>
    private (string Key, string? Before, Revision At)? _merged;

    private Copies _copies = null!;
    private int _values;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string Name => person.Name;

    private RolloutState State => _copies.State;

    public async Task RunAsync(int steps)
    {
        await person.RunPipelineAsync("apply", (_applied = _git).Rows);
        await person.StageAsync("--ring eu --ring us --bake 0s --ring-bake 2=1h --approve 1 --quiet 0 --timed");
        try
        {
            await WatchAsync("eu");
            await WatchAsync("us");
            await AwaitRestAsync();
            for (var step = 0; step < steps; step++)
            {
                await StepAsync(Draw());
            }

            foreach (var region in _regions.Where(region => region.Outage != Outage.None))
            {
                await StepAsync(() => EndOutageAsync(region));
            }

            await new Picture(person, _regions, _copies).CheckAsync(awaitsReceipts: true);
        }
        finally
        {
            foreach (var region in _regions)
            {
                await region.Application.DisposeAsync();
                await region.Client.DisposeAsync();
            }
        }
    }

    private Func<Task> Draw()
    {
        var (isBaking, isHeld) = (State.Phase == RolloutPhase.Baking, State.Phase == RolloutPhase.Held);
        var region = _regions[random.Next(_regions.Count)];
        (int Weight, Func<Task> Act)[] acts =
        [
            (isBaking || isHeld ? 3 : 9, MergeAsync),
            (_merged is null ? 0 : 2, RevertAsync),
            (_copies.Rings.Append(_copies.Next).Any(copy => copy[Flag] == "on") ? 2 : 0, KillAsync),
            (2, HotFixAsync),
            (_merged is null ? 0 : 2, UndoAsync),
            (isBaking ? 4 : 0, AbortAsync),
            (isHeld ? 6 : isBaking ? 2 : 0, DiscardAsync),
            (isBaking ? 6 : 0, ApproveAsync),
            (isHeld ? 5 : 0, RetryAsync),
            (3, () => region.Outage == Outage.None ? BeginOutageAsync(region) : EndOutageAsync(region)),
        ];
        var lots = acts.SelectMany(one => Enumerable.Repeat(one.Act, one.Weight)).ToList();
        return lots[random.Next(lots.Count)];
    }

    private async Task StepAsync(Func<Task> act)
    {
        var before = _copies;
        var served = await Task.WhenAll(_regions.Select(region => region.ReadAsync(Name)));
        await act();
        await AwaitRestAsync();
        await new Picture(person, _regions, _copies).CheckAsync(awaitsReceipts: false);

        _withdrawals.AssertNoneReturned(person.Written, before.Next, _copies.Next);
        _withdrawals.AssertNoneReturned("the stable copy", before.Stable, _copies.Stable);
        foreach (var (region, old) in _regions.Zip(served))
        {
            _withdrawals.AssertNoneReturned($"ring {region.Ring}", before.Rings[region.Ring], _copies.Rings[region.Ring], before.Stable);
            _withdrawals.AssertNoneReturned(region.Name, old, await region.ReadAsync(Name), _copies.Rings[region.Ring]);
        }
    }

    private Task MergeAsync()
    {
        var key = s_keys[random.Next(s_keys.Length)];
        var value = key == Flag ? _git[key] == "on" ? "off" : "on" : _git[key] is not null && random.Next(3) == 0 ? null : $"{++_values}";
        _merged = (key, _git[key], cluster["hub"].Status.Position.Revision);
        return CommitAsync($"merge {key}={value}", _git.With(key, value));
    }

    /// <summary>Makes git agree with what people have done. If it does, it reverts the last merge.</summary>
    private async Task RevertAsync()
    {
        if (_git == _copies.Next)
        {
            await CommitAsync($"revert {_merged!.Value.Key}", _git.With(_merged.Value.Key, _merged.Value.Before));
            return;
        }

        story.Add("revert to what people have left");
        await person.RunPipelineAsync("apply", (_applied = _git = _copies.Next).Rows);
        await person.RunPipelineAsync("plan --check", _git.Rows);
    }

    private async Task CommitAsync(string what, Values git)
    {
        var option = random.Next(2) == 0 ? " --keep-drift" : "";
        story.Add(what + option);
        var plan = await person.RunPipelineAsync($"apply{option}", (_git = git).Rows, null);
        var drift = OnCall.DriftOf(plan).ToList();
        var isRejected = plan[^1].GetProperty("outcome").GetString() == "drift";
        Assert.Equal(drift.Count > 0 && option.Length == 0, isRejected);
        story[^1] += drift.Count > 0 ? $" (drift: {string.Join(' ', drift)})" : "";

        // A merge asks only for what it has changed in git.
        var asked = isRejected ? [] : _git.DifferenceTo(_applied).Except(drift).ToList();
        _withdrawals.Ask(_git, asked);
        _applied = asked.Aggregate(_applied, (applied, key) => applied.With(key, _git[key]));
        Assert.Subset(drift.ToHashSet(), isRejected ? [] : _git.DifferenceTo(Read().Next).ToHashSet());
    }

    private async Task KillAsync()
    {
        story.Add("kill switch");
        var isWell = _regions.TrueForAll(region => region.Outage == Outage.None);
        var run = await person.QsAsync($"flag off {Name} {Flag} --now --wait {(isWell ? 60 : 0.1)}", isWell ? ExitCodes.Ok : null);
        Assert.Contains("pushed", run.Output, StringComparison.Ordinal);
        await (run.ExitCode == ExitCodes.Ok ? new Picture(person, _regions, Read()).AssertCompleteAsync("the kill switch", Flag) : Task.CompletedTask);
        AssertPushed(Flag, "off");
    }

    private async Task HotFixAsync()
    {
        var key = s_keys[random.Next(1, s_keys.Length)];
        var value = _copies.Next[key] is not null && random.Next(3) == 0 ? null : $"{++_values}";
        if (random.Next(3) == 0)
        {
            story.Add($"hot fix {key}={value} in the dashboard");
            await person.EditInDashboardAsync(key, value);
            _withdrawals.Replace(key, value, _copies.Next);
            return;
        }

        story.Add($"hot fix {key}={value} --now");
        await person.QsAsync(value is null ? $"delete {Name} {key} --now" : $"put {Name} {key} {value} --now");
        AssertPushed(key, value);
    }

    private async Task UndoAsync()
    {
        var ((key, _, at), isNow) = (_merged!.Value, random.Next(2) == 0);
        story.Add($"undo {key}{(isNow ? " --now" : "")}");
        await person.QsAsync($"undo {person.Written} {key} --to {at} --yes{(isNow ? " --now" : "")}");
        var value = Read().Next[key];
        _withdrawals.Replace(key, value, _copies.Next);
        if (isNow)
        {
            AssertPushed(key, value);
        }
    }

    private void AssertPushed(string key, string? value)
    {
        var copies = Read();
        Assert.All(copies.Rings.Append(copies.Next), copy => Assert.Equal(value, copy[key]));
        _withdrawals.Replace(key, value, [.. _copies.Rings, _copies.Next]);
    }

    private async Task AbortAsync()
    {
        await OrderAsync("abort", "abort", "abort");
        _copies.Changed.ToList().ForEach(key => _withdrawals.Replace(key, _copies.Stable[key], _copies.Rings[1]));
    }

    private async Task DiscardAsync()
    {
        await OrderAsync("discard", "discard", State.Phase == RolloutPhase.Held ? "discard" : null);
        foreach (var key in _copies.Changed.Union(_copies.Next.DifferenceTo(_copies.Stable)))
        {
            _withdrawals.Replace(key, _copies.Stable[key], _copies.Next, _copies.Rings[1]);
        }
    }

    private async Task RetryAsync()
    {
        await OrderAsync("retry", "resume", "resume");
        _withdrawals.Ask(_copies.Next, _copies.Next.DifferenceTo(_copies.Stable));
    }

    /// <summary>A ring whose region has an outage does not end its bake.</summary>
    private async Task ApproveAsync()
    {
        if (State.Ring == 1 && _regions[0].Outage == Outage.None)
        {
            await Eventually.TrueAsync(() => Read().State.AwaitsApproval, "the end of the bake", Stop, found: () => Read().State.Waiting);
            await OrderAsync("approve", $"next --change {State.Change}", "approve");
        }
        else
        {
            await OrderAsync($"skip the bake of ring {State.Ring}", $"next --skip-bake --change {State.Change}", null);
        }

        _withdrawals.Ask(_copies.Rings[1], _copies.Changed);
    }

    /// <param name="button">Null if the dashboard has none.</param>
    private async Task OrderAsync(string what, string command, string? button)
    {
        var usesQs = random.Next(2) == 0 || button is null;
        story.Add(usesQs ? what : $"{what} in the dashboard");
        await (usesQs ? person.QsAsync($"rollout {command} {Name}") : person.OrderInDashboardAsync(button!));
    }

    private async Task BeginOutageAsync(WatchedRegion region)
    {
        await cluster.LevelAsync(region.Name, Stop);
        region.Outage = random.Next(2) == 0 ? Outage.Paused : Outage.CutOff;
        story.Add($"{region.Name} is {region.Outage}");
        if (region.Outage == Outage.Paused)
        {
            await person.QsAsync($"replication pause --region {region.Name} --for 1h");
            return;
        }

        cluster.Network(region.Name).BlackHole();
        cluster.Network(region.Name).Cut();
    }

    private async Task EndOutageAsync(WatchedRegion region)
    {
        story.Add($"{region.Name} is back");
        if (region.Outage == Outage.Paused)
        {
            await person.QsAsync($"replication resume --region {region.Name}");
        }
        else
        {
            cluster.Network(region.Name).Heal();
            cluster.Network(region.Name).Cut();
        }

        region.Outage = Outage.None;
    }

    private async Task WatchAsync(string region)
    {
        await cluster.LevelAsync(region, Stop);
        var options = new QuicksilverClientOptions
        {
            Gateways = { cluster.Gateway(region) }, Deadline = Eventually.Deadline, InstanceName = $"shop@{region}", FollowLeader = false,
        };
        var client = new QuicksilverClient(options, TimeProvider.System, NullLoggerFactory.Instance);
        var table = await client.Keyspace(Name).OpenTableAsync<string>(new() { StartTimeout = Eventually.Deadline }, Stop);
        _regions.Add(new(region, _regions.Count + 1, client, table));
    }

    private Task AwaitRestAsync() => Eventually.TrueAsync(() => (_copies = Read()).IsAtRest, "a hub at rest", Stop, found: () => _copies);

    private Copies Read()
    {
        using var view = cluster["hub"].Store.AcquireView();
        var next = view.FindKeyspace(KeyspaceName.Parse(person.Written))!;
        using var state = view.Get(view.FindKeyspace(RolloutNames.Keyspace)!.Id, Key.From(Name + RolloutNames.StateSuffix).Span);
        return new(
            RolloutState.Read(state.Row.Value)!, ValuesOf(person.Written),
            [ValuesOf(Name), ValuesOf(RolloutNames.Ring(Name, 1)), ValuesOf(RolloutNames.Ring(Name, 2))], view.FindKeyspace(next.Id)!.Sequence.Value);

        Values ValuesOf(string copy)
        {
            var rows = new Dictionary<string, string>();
            using var cursor = view.OpenRows(view.FindKeyspace(KeyspaceName.Parse(copy))!.Id, default, default, default);
            for (var more = cursor.Seek([]); more && !ValueKeys.Include(cursor.Key); more = cursor.Next())
            {
                rows[Encoding.UTF8.GetString(cursor.Key)] = Encoding.UTF8.GetString(cursor.Row.Value);
            }

            return new(rows);
        }
    }
}
