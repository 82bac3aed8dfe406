using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>What one principal may do, or several together.</summary>
/// <param name="featureLevel">Decides which keyspaces of Quicksilver are changed only by a right that names them, and by none with <c>*</c>.</param>
internal sealed class Principal(IReadOnlyList<AccessGrant> grants, int featureLevel = 0)
{
    public static readonly Principal Nobody = new([]);

    private readonly int _level = featureLevel;
    private Principal? _byName;

    private IReadOnlyList<AccessGrant> Grants => grants;

    /// <summary>Reads have no level. Apply decides by the rules of the level that the hub has.</summary>
    private bool KnowsAdministration => _level is 0 or >= FeatureLevels.AdminRights;

    /// <summary>All that any of them may do.</summary>
    public static Principal Union(IEnumerable<Principal> members) => new([.. members.SelectMany(member => member.Grants)]);

    /// <summary>As a hub with a feature level judges its writes.</summary>
    public Principal At(int level) => _byName is { } known && known._level == level ? known : _byName = new(grants, level);

    /// <summary>True for a keyspace that <c>*</c> gives no right to change.</summary>
    public bool MustName(string keyspace) =>
        (_level >= FeatureLevels.GuardsByName && (keyspace == GuardPolicy.Keyspace.Value || keyspace == ShardTable.Keyspace.Value))
        || (_level >= FeatureLevels.Rollouts && keyspace == RolloutNames.Keyspace.Value);

    private bool Covers(AccessGrant grant, AccessRight right, RightsTarget keyspace) =>
        grant.Right == right
        && (right != AccessRight.Read && MustName(keyspace.Name) ? grant.Pattern == keyspace.Name : keyspace.IsIn(grant));

    private IReadOnlyList<AccessGrant> GrantsIn(RightsTarget keyspace) =>
        keyspace.States is { } states ? WithStates(states)
        : keyspace.Name == ShardTable.Keyspace.Value && KnowsAdministration && May(AccessRight.Operate) ? WithShardTables(keyspace.Name)
        : grants;

    /// <summary>The shard tables are part of the state of the cluster.</summary>
    private List<AccessGrant> WithShardTables(string tables) => May(AccessRight.Maintain)
        ? [.. grants, new(AccessRight.Read, tables, default), new(AccessRight.Write, tables, default)]
        : [.. grants, new(AccessRight.Read, tables, default)];

    /// <summary>A state can name any key of its keyspace, so a right to a prefix is not enough to read it.</summary>
    private List<AccessGrant> WithStates(RolloutPolicy states) =>
    [
        .. grants,
        .. states.Staged.Where(staged => staged.State.CopiesInherit && May(AccessRight.Read, states.RightsOf(staged.Next), []))
            .Select(staged => new AccessGrant(AccessRight.Read, RolloutNames.Keyspace.Value, staged.StateKey.Memory)),
    ];

    /// <summary>Its rights as the policies write them.</summary>
    public IReadOnlyList<string> Lines => [.. grants.Select(grant => grant.Line).Distinct()];

    public bool IsReadOnly => !May(AccessRight.Write) && !May(AccessRight.Manage) && !May(AccessRight.Access) && !May(AccessRight.Maintain);

    public bool May(AccessRight right) =>
        grants.Any(grant => grant.Right == right || (grant.Right, right) is (AccessRight.Maintain, AccessRight.Operate));

    public bool MayCreate(RightsTarget keyspace) =>
        MayManage(keyspace) || (keyspace.Name == ShardTable.Keyspace.Value && KnowsAdministration && May(AccessRight.Maintain));

    /// <summary>True if it may read all keys of every keyspace that a name or pattern stands for, except the access rights.</summary>
    public bool MayReadAll(string pattern) => grants.Any(grant => grant is { Right: AccessRight.Read, Prefix.IsEmpty: true } && grant.IsFor(pattern));

    /// <summary>The keys for which it may see who changed them.</summary>
    public AccessScope ForAuthors(RightsTarget keyspace) =>
        AdminRights.Permits(this, AdminOperation.ReadAudit) ? AccessScope.All : For(AccessRight.Write, keyspace);

    /// <summary>For a keyspace as a whole.</summary>
    public bool MayManage(RightsTarget keyspace) => keyspace.Name == AccessPolicy.Keyspace.Value
        ? May(AccessRight.Access)
        : grants.Any(grant => Covers(grant, AccessRight.Manage, keyspace));

    /// <summary>For one key, or for all keys with a prefix.</summary>
    public bool May(AccessRight right, RightsTarget keyspace, ReadOnlySpan<byte> key) => For(right, keyspace).Include(key);

    /// <summary>What a right covers of one keyspace: to be found once for many keys.</summary>
    public AccessScope For(AccessRight right, RightsTarget keyspace) => keyspace.Name == AccessPolicy.Keyspace.Value
        ? May(AccessRight.Access) ? AccessScope.All : default
        : new([.. GrantsIn(keyspace).Where(grant => Covers(grant, right, keyspace)).Select(grant => grant.Prefix)]);

    /// <summary>The flags of a keyspace that it may evaluate: also those that it may read.</summary>
    public AccessScope ForFlags(RightsTarget keyspace) => keyspace.Name == AccessPolicy.Keyspace.Value
        ? For(AccessRight.Read, keyspace)
        : new([.. grants.Where(grant => grant.Right is AccessRight.Read or AccessRight.Evaluate && keyspace.IsIn(grant))
            .Select(grant => grant.Prefix)]);

    /// <summary>For all keys from one on, up to another.</summary>
    /// <param name="to">The first key that is not among them; empty for no end.</param>
    public bool MayRead(RightsTarget keyspace, ReadOnlySpan<byte> from, ReadOnlySpan<byte> to)
    {
        if (keyspace.Name == AccessPolicy.Keyspace.Value)
        {
            return May(AccessRight.Access);
        }

        foreach (var grant in GrantsIn(keyspace))
        {
            if (grant.Right == AccessRight.Read && keyspace.IsIn(grant) && from.StartsWith(grant.Prefix.Span)
                && KeyPrefix.Behind(grant.Prefix.ToArray()) is var end && (end.Length == 0 || (to.Length > 0 && to.SequenceCompareTo(end) <= 0)))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether it may know that there is such a keyspace.</summary>
    public bool Sees(RightsTarget keyspace) => keyspace.Name == AccessPolicy.Keyspace.Value
        ? May(AccessRight.Access)
        : GrantsIn(keyspace).Any(
            grant => grant.Right is AccessRight.Operate or AccessRight.Maintain || (grant.Pattern.Length > 0 && keyspace.IsIn(grant)));
}

/// <summary>Keys with one of some prefixes.</summary>
internal readonly struct AccessScope(ReadOnlyMemory<byte>[] prefixes)
{
    public static readonly AccessScope All = new([default]);

    public bool IsEmpty => prefixes is null or [];

    /// <summary>Its prefixes in order, without those that another one covers.</summary>
    public List<ReadOnlyMemory<byte>> Disjoint()
    {
        var found = new List<ReadOnlyMemory<byte>>();
        foreach (var prefix in (prefixes ?? []).Order(Comparer<ReadOnlyMemory<byte>>.Create(static (one, other) => one.Span.SequenceCompareTo(other.Span))))
        {
            if (found.Count == 0 || !prefix.Span.StartsWith(found[^1].Span))
            {
                found.Add(prefix);
            }
        }

        return found;
    }

    /// <summary>Whether it has some of the keys with a prefix.</summary>
    public bool Overlaps(ReadOnlySpan<byte> other)
    {
        foreach (var prefix in prefixes ?? [])
        {
            if (prefix.Span.StartsWith(other))
            {
                return true;
            }
        }

        return Include(other);
    }

    /// <summary>For one key, or all keys with a prefix.</summary>
    public bool Include(ReadOnlySpan<byte> key)
    {
        foreach (var prefix in prefixes ?? [])
        {
            if (key.StartsWith(prefix.Span))
            {
                return true;
            }
        }

        return false;
    }
}
