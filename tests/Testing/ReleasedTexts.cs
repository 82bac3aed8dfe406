namespace Quicksilver.Testing;

/// <summary>
/// Golden patterns: what programs of the last release search for in the messages of today's nodes, and what they then do. Never
/// change one: change the message back. Each is compared with the output of its real producer, in ReasonTests or in a test that
/// has a cluster in the necessary state anyway.
/// </summary>
public static class ReleasedTexts
{
    /// <summary>The dashboard shows a button in place of the advice.</summary>
    public const string Overridable = " If it is meant, repeat it with --override-guard";

    /// <summary>A node logs the refusal.</summary>
    public const string OverrideDenied = "To override it takes the right to manage .* does not have$";

    /// <summary>qs status advises to move the hub.</summary>
    public const string AwaitsMove = "'qs hub move";

    /// <summary>qs status advises a repair, and the operator for Kubernetes starts it.</summary>
    public const string AwaitsRepair = "^waiting for 'qs hub repair hub-2'";

    /// <summary>qs and the dashboard offer to approve a ring.</summary>
    public const string AwaitsApproval = "^an approval$";

    /// <summary>The dashboard shows that a region does not lag.</summary>
    public const string InSync = "^in sync$";
}
