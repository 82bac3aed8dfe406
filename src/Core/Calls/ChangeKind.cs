namespace Quicksilver.Contracts;

/// <summary>What was done to a key or a keyspace. On the wire: explicit numbers, append-only.</summary>
public enum ChangeKind : byte
{
    Unspecified = 0,

    /// <summary>The key was set.</summary>
    Put = 1,

    /// <summary>The key was deleted or has expired.</summary>
    Deleted = 2,

    /// <summary>All keys with the prefix were deleted.</summary>
    PrefixDeleted = 3,

    KeyspaceCreated = 4,

    /// <summary>The settings of the keyspace were changed.</summary>
    KeyspaceUpdated = 5,

    KeyspaceDeleted = 6,
}
