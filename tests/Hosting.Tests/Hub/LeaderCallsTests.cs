using System.Reflection;
using Microsoft.Extensions.Time.Testing;
using Orleans.Services;
using Quicksilver.Grains;
using Quicksilver.Model;

namespace Quicksilver.Hosting.Tests;

/// <summary>Goal: a node that hangs holds up others only as long as it leads. Method: a call without an answer, on a fake clock.</summary>
public sealed class LeaderCallsTests
{
    private static readonly NodeId s_old = NodeId.Parse("hub-0");
    private static readonly NodeId s_next = NodeId.Parse("hub-1");

    private readonly FakeTimeProvider _time = new();
    private readonly TaskCompletionSource<int> _call = new();

    [Fact]
    public async Task A_call_to_a_leader_that_hangs_ends_when_another_one_leads()
    {
        NodeId? leader = s_old;
        var answer = new LeaderCalls(() => leader, _time).AnswerAsync(s_old, _call.Task);
        _time.Advance(TimeSpan.FromSeconds(1));
        leader = null;
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.False(answer.IsCompleted);

        leader = s_next;
        while (!answer.IsCompleted)
        {
            _time.Advance(TimeSpan.FromMilliseconds(50));
            await Task.Yield();
        }

        Assert.Equal(WriteOutcome.Unknown, (await Assert.ThrowsAsync<QuicksilverException>(() => answer)).Outcome);
    }

    [Fact]
    public async Task An_answer_counts_whoever_leads_by_then()
    {
        NodeId? leader = s_old;
        var answer = new LeaderCalls(() => leader, _time).AnswerAsync(s_old, _call.Task);
        leader = s_next;
        _call.SetResult(7);
        Assert.Equal(7, await answer);
    }

    [Fact]
    public void Every_method_of_a_grain_service_has_a_time_out_of_its_own()
    {
        var without =
            from type in typeof(NodeService).Assembly.GetTypes().Concat(typeof(NodeHost).Assembly.GetTypes())
            where type.IsInterface && typeof(IGrainService).IsAssignableFrom(type)
            from method in type.GetMethods()
            where method.GetCustomAttribute<ResponseTimeoutAttribute>() is null
            select $"{type.Name}.{method.Name}";
        Assert.Empty(without);
    }

    [Fact]
    public void The_call_that_opens_a_snapshot_outlasts_the_wait_for_a_checkpoint()
    {
        var open = typeof(Cluster.ISnapshotSourceGrain).GetMethod(nameof(Cluster.ISnapshotSourceGrain.Open))!;
        Assert.True(open.GetCustomAttribute<ResponseTimeoutAttribute>()?.Timeout > 2 * Replication.SnapshotSource.CheckpointLimit);
    }
}
