using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests.Table;

/// <summary>A staged keyspace whose rollout stays in the first ring through all states, until the restore aborts it.</summary>
internal static class Staging
{
    public const string Keyspace = "staged";

    private const string Changed = "changed";

    /// <summary>The full replica is in the second ring, and the hub in none.</summary>
    private static readonly RolloutPlan s_plan =
        new(["sharded,cacheonly,partial,apps", "*"], TimeSpan.FromDays(1)) { Quiet = TimeSpan.Zero };

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public static async Task StartAsync(QuicksilverClient admin)
    {
        List<string> keys =
        [
            .. from state in Enum.GetValues<State>()
               from caller in Enum.GetValues<Caller>()
               from operation in new[] { Operation.GetStaged, Operation.GetStagedLinearizable }
               select new Rows(state, admin).PrefixOf(caller, operation) + Rows.Listed[0],
        ];
        var rows = new Rows(default, admin);
        await admin.Catalog.CreateAsync(RolloutNames.Keyspace.Value, cancellation: Stop);
        await admin.Catalog.CreateAsync(Keyspace, cancellation: Stop);
        await rows.PutAsync(Keyspace, keys, Rows.Before);

        // Not by qs, which rejects regions that have not connected yet.
        Assert.Null((await new RolloutClient(admin).OrderAsync(Keyspace, new(OrderKind.Set) { Plan = s_plan }, Stop)).Refusal);
        await rows.PutAsync(RolloutNames.Next(Keyspace), keys, Changed);
        await ReachAsync(admin, RolloutPhase.Baking);
    }

    public static Task ReachAsync(QuicksilverClient admin, RolloutPhase phase) => Eventually.AnswerAsync(
        () => new RolloutClient(admin).ReadAsync(Keyspace, ReadOptions.Linearizable, Stop), $"a rollout that is {phase}", Stop,
        state => state.Phase == phase);

    /// <summary>An embedded replica has its own ring. Like the partial replica, it names only the staged keyspace.</summary>
    public static string VersionFor(Cell cell)
    {
        var hasFirstRing = cell.Caller == Caller.Embedded || cell.Node == Node.Partial || cell.IsSharded;
        return hasFirstRing && cell.State != State.Restored ? Changed : Rows.Before;
    }
}
