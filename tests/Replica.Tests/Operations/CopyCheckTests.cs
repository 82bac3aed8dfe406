using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>Goal: the status names the rights that staging under version 0.3 has given. Method: a hub's store with such a state.</summary>
public sealed class CopyCheckTests
{
    [Fact]
    public void A_right_by_a_pattern_is_named_until_the_copies_inherit()
    {
        using var directory = new TempDirectory();
        using var hub = new HubStore(directory.Sub("hub"));
        hub.JudgePrincipals();
        hub.RaiseTo(FeatureLevels.Baseline);
        hub.Apply(
            hub.Commands.Create(RolloutNames.Keyspace.Value), hub.Commands.Put(HubStore.Access, "role/developers", "read flags.*"),
            hub.Allow("stranger", "role developers"), hub.Allow("owner", "role developers\nread flags"),
            hub.Allow("job", "read flags.next"));
        var clock = new HubLogClock(hub.Store, () => true, TimeProvider.System);
        var check = new CopyCheck(new(NodeId.Parse("hub-0"), NodeRole.Hub, RegionName.Parse("hub"), "hub:1", [], hub.Store, clock));

        Stage(inherits: false);
        Assert.Matches(@"'flags' to stranger \('flags\.\*'\), because .*qs rollout set flags", Assert.Single(check.Find()!));
        Stage(inherits: true);
        Assert.Null(check.Find());

        void Stage(bool inherits)
        {
            var state = new RolloutState { Phase = RolloutPhase.Idle, Plan = new(["eu"], default), CopiesInherit = inherits };
            var (command, id) = (new ByteWriter(), new OperationId(hub.Now, ulong.MaxValue, (ulong)hub.Index.Value));
            CommandWriter.WriteTransaction(
                command, new(3), id, [], [Mutation.Put("flags/state", state.ToBytes())], CommandOptions.RolloutStep);
            Assert.True(hub.ApplyOne(command.WrittenMemory).IsSuccess);
        }
    }
}
