using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing.Tests;

/// <summary>Goal: no phase opens a copy to a pattern, and an upgrade alone changes no right. Method: a <see cref="StagedHub"/>.</summary>
public sealed class StagedRightsTests
{
    [Fact]
    public async Task A_pattern_sees_no_copy_after_any_commit_of_staging()
    {
        await using var hub = new StagedHub();
        var stranger = new Principal([new(AccessRight.Read, "flags.*", default)]);
        string[] copies = ["flags.next", "flags.ring1", "flags.ring2"];
        var seen = new List<bool>();
        hub.Sequencer.After = () =>
        {
            var policy = RolloutPolicy.Empty.WithPut("flags/state"u8, hub.State.ToBytes());
            var existing = copies.Where(copy => hub.IdOf(copy) is not null);
            seen.AddRange(existing.Select(copy => stranger.Sees(policy.RightsOf(copy))));
        };
        await hub.StageAsync();
        await hub.StageAsync("eu");
        await hub.OrderAsync(OrderKind.Off);
        Assert.Equal([false], seen.Distinct());
    }

    [Fact]
    public async Task A_right_from_before_the_upgrade_lasts_until_the_next_set()
    {
        await using var hub = new StagedHub();
        hub.Hub.Apply(
            hub.Hub.Allow("stranger", "write flags.*\nmanage flags.*\nwrite quicksilver.guards"), hub.Hub.Allow("owner", "write flags"),
            hub.Hub.Allow("pipeline", "write *.next"), hub.Hub.Commands.Create(GuardPolicy.Keyspace.Value));
        await hub.StageAsync();
        hub.Step(RolloutNames.Keyspace.Value, Mutation.Put("flags/state", (hub.State with { CopiesInherit = false }).ToBytes()));
        Assert.Equal((true, false, true), (Deletes("stranger"), Deletes("owner"), Deletes("pipeline")));
        Assert.True(Deletes("stranger", GuardPolicy.Keyspace.Value));
        await hub.StageAsync();
        Assert.Equal((false, true, true), (Deletes("stranger"), Deletes("owner"), Deletes("pipeline")));
        Assert.False(Deletes("stranger", GuardPolicy.Keyspace.Value));

        bool Deletes(string principal, string keyspace = "flags.next")
        {
            var (command, delete) = (new ByteWriter(), hub.Hub.Commands.Delete(hub.IdOf(keyspace)!.Value, "flags.next"));
            CommandWriter.WriteOnBehalf(command, System.Text.Encoding.ASCII.GetBytes(principal), delete.Span);
            return hub.Hub.ApplyOne(command.WrittenMemory).IsSuccess;
        }
    }
}
