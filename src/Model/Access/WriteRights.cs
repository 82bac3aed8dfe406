using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>Whether a principal may make a change. Apply decides by it, and whoever can tell before that apply would refuse.</summary>
internal static class WriteRights
{
    /// <summary>The keyspace that a command names; null for a transaction, which has the number of its keyspace.</summary>
    public static KeyspaceName? NamedBy(in CommandView command)
    {
        KeyspaceName name;
        switch (command.Kind)
        {
            case CommandKind.Transaction:
                return null;
            case CommandKind.DeleteKeyspace:
                command.ReadKeyspaceName(out name);
                return name;
            default:
                command.ReadKeyspaceChange(out name, out _);
                return name;
        }
    }

    /// <summary>Null where the principal may do this; else the outcome that refuses it.</summary>
    /// <param name="name">Of the principal.</param>
    /// <param name="keyspace">Name of the keyspace that the command changes.</param>
    public static CommitOutcome? Judge(Principal who, string name, RightsTarget keyspace, in CommandView command)
    {
        if (command.Kind != CommandKind.Transaction)
        {
            var may = command.Kind == CommandKind.CreateKeyspace ? who.MayCreate(keyspace) : who.MayManage(keyspace);
            return may ? null : Refuse(who, name, keyspace, "change");
        }

        var (reads, writes) = (who.For(AccessRight.Read, keyspace), who.For(AccessRight.Write, keyspace));

        // It tells whether a key exists, and since when: nothing to who could replace it.
        var conditions = command.Conditions;
        for (var i = 0; i < command.ConditionCount; i++)
        {
            var key = ConditionView.Read(ref conditions).Key;
            if (!reads.Include(key) && !writes.Include(key) && !(MayWriteInventory(writes, key) && command.HasInventory))
            {
                return Refuse(who, name, keyspace, "compare all these keys of");
            }
        }

        var mutations = new ByteReader(command.MutationBytes);
        for (var left = mutations.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            var mutation = MutationFormat.Read(ref mutations);

            // Without the option all keys are what they were to builds that know no large values: they judge alike.
            if (!writes.Include((command.Options & CommandOptions.LargeValues) == 0 ? mutation.Key : ValueKeys.OwnerOf(mutation))
                && !((command.Options & CommandOptions.LargeValues) != 0 && MayWriteInventory(writes, mutation.Key)))
            {
                return Refuse(who, name, keyspace, "write all these keys of");
            }
        }

        return null;
    }

    /// <summary>Whether a principal may learn that a transaction would change nothing, which reveals the values.</summary>
    public static bool MayCompare(Principal who, RightsTarget keyspace, in CommandView command)
    {
        var reads = who.For(AccessRight.Read, keyspace);
        var mutations = new ByteReader(command.MutationBytes);
        for (var left = mutations.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            if (!reads.Include(MutationFormat.Read(ref mutations).Key))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>A pipeline may have the right to write only a part of the prefix that it applies.</summary>
    private static bool MayWriteInventory(AccessScope writes, ReadOnlySpan<byte> key) =>
        InventoryRows.Include(key) && writes.Overlaps(InventoryRows.PrefixOf(key));

    /// <summary>A keyspace that it has no right to answers like one that does not exist.</summary>
    private static CommitOutcome Refuse(Principal who, string name, RightsTarget keyspace, string what) =>
        who.Sees(keyspace)
            ? CommitOutcome.Denied($"'{PrincipalSet.Shown(name)}' may not {what} keyspace '{keyspace}'"
                + (who.MustName(keyspace.Name) ? ": the right must name it, '*' does not include it" : ""))
            : CommitOutcome.KeyspaceNotFound;
}
