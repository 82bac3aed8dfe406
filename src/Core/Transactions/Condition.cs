using System.Text.Json.Serialization;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>What a condition asks. Stored in Raft entries: explicit numbers, append-only.</summary>
public enum ConditionKind : byte
{
    Unspecified = 0,

    /// <summary>The key does not exist.</summary>
    Absent = 1,

    /// <summary>The key exists and was last changed at exactly this revision.</summary>
    RevisionIs = 2,

    /// <summary>The key was neither put nor deleted after this revision.</summary>
    KeyUnchangedSince = 3,

    /// <summary>No key with this prefix was put or deleted after this revision.</summary>
    PrefixUnchangedSince = 4,
}

/// <summary>
/// Something that must hold for a transaction to take effect. It is evaluated when the transaction is applied, in log order, so of any number of
/// concurrent writers with the same condition at most one succeeds.
/// </summary>
[GenerateSerializer, Immutable, Alias("qs.Condition")]
[JsonConverter(typeof(ModelJsonConverter)), Newtonsoft.Json.JsonConverter(typeof(NewtonsoftConverter))]
public readonly record struct Condition
{
    private Condition(ConditionKind kind, Key key, Revision revision) => (Kind, Key, Revision) = (kind, key, revision);

    [Id(0)] public ConditionKind Kind { get; }

    /// <summary>The key, or the prefix of <see cref="ConditionKind.PrefixUnchangedSince"/>.</summary>
    [Id(1)] public Key Key { get; }

    [Id(2)] public Revision Revision { get; }

    /// <summary>The key does not exist.</summary>
    public static Condition Absent(Key key) => new(ConditionKind.Absent, key, Revision.None);

    /// <summary>The key was last changed at exactly this revision; with revision 0: it does not exist.</summary>
    public static Condition RevisionIs(Key key, Revision revision) =>
        revision == Revision.None ? Absent(key) : new(ConditionKind.RevisionIs, key, NotNegative(revision));

    /// <summary>The key was neither put nor deleted after this revision.</summary>
    public static Condition UnchangedSince(Key key, Revision revision) => new(ConditionKind.KeyUnchangedSince, key, NotNegative(revision));

    /// <summary>No key with the prefix was put or deleted after this revision. Fails if more than 10,000 revisions have passed since, or both 5 minutes and 16 MiB of changes.</summary>
    public static Condition PrefixUnchangedSince(Key prefix, Revision revision) =>
        new(ConditionKind.PrefixUnchangedSince, prefix, NotNegative(revision));

    private static Revision NotNegative(Revision revision)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(revision.Value, nameof(revision));
        return revision;
    }
}
