namespace Quicksilver.Core;

/// <summary>
/// The levels at which apply has changed. Members of two builds must apply an entry alike, so apply follows the hub's replicated level,
/// also when it replays old entries. Other code assumes <see cref="Baseline"/> (docs/internals/design/feature-levels.md).
/// </summary>
internal static class FeatureLevels
{
    /// <summary>Every hub is formed with this level, whatever its builds can do: all must make the same of the first entry.</summary>
    public const int First = 1;

    /// <summary>Apply checks the rights of principals.</summary>
    public const int Access = 2;

    /// <summary>Apply checks the guards of keyspaces.</summary>
    public const int Guards = 3;

    /// <summary>Values may be stored in parts.</summary>
    public const int LargeValues = 3;

    /// <summary>Apply rejects conditions that the log cannot decide, and roles that are too large for their principals.</summary>
    public const int StrictApply = 3;

    /// <summary>A right to <c>*</c> does not permit a change of the guards or the shard tables.</summary>
    public const int GuardsByName = 4;

    /// <summary>Guards may use the full JSON Schema.</summary>
    public const int FullSchemas = 4;

    /// <summary>Certificates can be revoked.</summary>
    public const int Revocations = 4;

    /// <summary>A principal may have the right to evaluate flags.</summary>
    public const int EvaluateRight = 4;

    /// <summary>Replaced values are kept for undo.</summary>
    public const int KeptRows = 4;

    /// <summary>The records that a hub keeps for conditions are limited by time. Below this level they are a fixed number.</summary>
    public const int TimedConditionWindow = 4;

    /// <summary>Policies may have issuers and trust rules, and the log the names of their users.</summary>
    public const int Trust = 5;

    /// <summary>Keyspaces can be staged.</summary>
    public const int Rollouts = 5;

    /// <summary>Principals may have the rights to maintain, to audit and to take backups.</summary>
    public const int AdminRights = 6;

    /// <summary>A command may be on behalf of several principals.</summary>
    public const int PrincipalSets = 6;

    /// <summary>The hub stores sign-outs.</summary>
    public const int SignOuts = 6;

    /// <summary>The hub's time can be set back.</summary>
    public const int TimeCorrections = 6;

    /// <summary>No order of a rollout replaces another.</summary>
    public const int RolloutLists = 6;

    /// <summary>The hub stores what <c>qs login</c> needs at an issuer.</summary>
    public const int LoginSettings = 7;

    /// <summary>The hub stores which rights certificates have.</summary>
    public const int CertificateModes = 7;

    /// <summary>A put can keep the expiry of its key.</summary>
    public const int KeptExpiry = 8;

    /// <summary>
    /// The hub stores tokens and the machines that have joined, and revokes a machine with the credentials that admitted it.
    /// </summary>
    public const int Machines = 8;

    /// <summary>Apply stops the writers of a staged keyspace while an order waits that discards only listed keys.</summary>
    public const int ListedDiscards = 9;

    /// <summary>A hub can be formed with limited certificates, and no deletion gives certificates all rights.</summary>
    public const int LimitedByDefault = 10;

    /// <summary>A transaction may be uploaded in parts. Replicas of the last release reject its records.</summary>
    public const int BulkTransactions = 10;

    /// <summary>The leader makes each plan of a rollout strict that has no choice stored.</summary>
    public const int StrictPlans = 10;

    /// <summary>Below this level, a leader takes no writes until it has raised the hub to <see cref="Baseline"/>.</summary>
    public const int LowestWritable = 6;

    /// <summary>A leader raises the hub to this level by itself. The last release can apply it, so users can still go back.</summary>
    public const int Baseline = 9;

    /// <summary>The highest level that this build can apply.</summary>
    public const int Supported = 10;
}
