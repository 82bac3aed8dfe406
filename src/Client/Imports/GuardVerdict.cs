namespace Quicksilver.Client;

/// <summary>What the guard on deletes would say if all deletions of a job were one transaction.</summary>
internal enum GuardVerdict
{
    Permitted,

    /// <summary>The caller cannot learn the limits, or whether it may override them. Only the hub can decide.</summary>
    Unknown,

    /// <summary>The limit is a share of the keyspace, and the caller cannot count enough keys to show that it is kept.</summary>
    Uncounted,

    Refused,

    /// <summary>The caller overrides the guard without the right to do so.</summary>
    OverrideRefused,
}
