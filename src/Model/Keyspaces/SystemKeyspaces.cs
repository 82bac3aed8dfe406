using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>The keyspaces in which the cluster stores its own data. Clients cannot delete them.</summary>
internal static class SystemKeyspaces
{
    /// <summary>What a keyspace stores, and the command that removes one item of it. Null for a keyspace of users.</summary>
    public static (string Content, string Removal)? Find(string keyspace) =>
        keyspace == AccessRows.Keyspace.Value ? ("all access rights and revocations", "qs access remove")
        : keyspace == GuardPolicy.Keyspace.Value ? ("all guards", "qs guard remove")
        : keyspace == ShardTable.Keyspace.Value ? ("the shard tables of all regions", "qs region shard off")
        : keyspace == RolloutNames.Keyspace.Value ? ("the states of all rollouts", "qs rollout off")
        : null;
}
