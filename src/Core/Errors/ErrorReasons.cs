namespace Quicksilver.Core;

/// <summary>
/// What a program may decide by if the error code is not exact enough. The numbers and the names are on the wire, so they are only added.
/// Invariant: reasons are neither stored nor hashed, so hub members of two versions apply alike.
/// </summary>
[Flags]
internal enum ErrorReasons : ushort
{
    None = 0,

    /// <summary>A guard rejects the write, and the caller may ask to override it.</summary>
    Overridable = 1,

    /// <summary>The write asks to override a guard, but the caller lacks the right to manage the keyspace.</summary>
    OverrideDenied = 2,

    /// <summary>The guard that rejects the write is the one that limits deletions.</summary>
    DeletesGuard = 4,

    /// <summary>The transaction is too large for a guard to check. Smaller transactions may pass.</summary>
    TooMuchWork = 8,

    /// <summary>The hub does not know this kind of key in the keyspace of access rights. It may need <c>qs hub upgrade</c>.</summary>
    UnknownAccessRow = 16,

    /// <summary>The node is busy with another backup.</summary>
    BusyWithBackup = 32,

    /// <summary>The key of a joining machine is revoked, so the machine needs a new key.</summary>
    RevokedKey = 64,

    /// <summary>The write is a bulk transaction, and the hub's feature level is too low for one.</summary>
    NeedsBulk = 128,

    /// <summary>The hub lacks parts that were uploaded for the write.</summary>
    UploadLost = 256,
}
