namespace Quicksilver.Testing;

/// <summary>
/// Golden patterns: what released programs search for in the messages of today's nodes and packages, and what they then do. Never
/// change one: change the message back. Each is compared with the output of its real producer, in ReleasedTextTests or in a test that
/// has a cluster in the necessary state anyway.
/// </summary>
public static class ReleasedTexts
{
    /// <summary>The dashboard offers to override a guard. Today's programs also rely on the start, behind an older node.</summary>
    public const string Overridable =
        "^The guard '[a-z-]+' of keyspace '[^']+' refuses this: .* If it is meant, repeat it with --override-guard";

    /// <summary>A node logs the refusal.</summary>
    public const string OverrideDenied = "To override it takes the right to manage .* does not have$";

    /// <summary>An import writes its rows without its deletions.</summary>
    public const string DeletesGuard = "^The guard 'deletes'";

    /// <summary>An import continues in batches.</summary>
    public const string TooMuchWork = "to judge it takes too much work";

    /// <summary>qs advises to upgrade the hub.</summary>
    public const string UnknownAccessRow = "role/NAME";

    /// <summary>qs backup waits.</summary>
    public const string BusyWithBackup = "is busy with another backup";

    /// <summary>qs status advises to move the hub.</summary>
    public const string AwaitsMove = "'qs hub move";

    /// <summary>qs status advises a repair, and the operator for Kubernetes starts it.</summary>
    public const string AwaitsRepair = "^waiting for 'qs hub repair hub-2'";

    /// <summary>The first qs status reports a node that does not replicate.</summary>
    public const string Disconnected = "^disconnected";

    /// <summary>The first qs status reports a failed node.</summary>
    public const string Stopped = "^stopped";

    /// <inheritdoc cref="Stopped"/>
    public const string StorageFailed = "^storage failed";

    /// <summary>A receipt does not count a reader that uses no part of a revision.</summary>
    public const string RejectedRevision = "^Revision ";

    /// <summary>A receipt counts a reader of which only health checks fail.</summary>
    public const string FailingChecks = "^Failing health checks: ";

    /// <summary>The packages for settings send their report again without the newer fields.</summary>
    public const string UnknownField = "a field that does not belong";

    /// <summary>qs and the dashboard offer to approve a ring.</summary>
    public const string AwaitsApproval = "^an approval$";

    /// <summary>The dashboard shows that a region does not lag.</summary>
    public const string InSync = "^in sync$";
}
