using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Which changes <see cref="ICatalog.ReadAuditPageAsync"/> returns.</summary>
public sealed record AuditFilter
{
    /// <summary>Only changes of keys in this keyspace. Null, the default: in all, and what was done to keyspaces.</summary>
    public string? Keyspace { get; init; }

    /// <summary>Only changes by this application or person. Null, the default: by all.</summary>
    public string? Principal { get; init; }

    /// <summary>Only changes before this revision: <see cref="AuditPage.Next"/> of the previous page. Null, the default: from the newest.</summary>
    public Revision? Before { get; init; }

    /// <summary>Maximum number of revisions, 1 to 10,000. Default 100.</summary>
    public int Limit { get; init; } = 100;

    /// <inheritdoc cref="AuditRequest.WithAllKeys"/>
    internal bool WithAllKeys { get; init; }
}

/// <summary>One revision: who made it, when, and what it changed.</summary>
/// <param name="Revision">The revision.</param>
/// <param name="CommittedAt">When the hub committed it, by its clock.</param>
/// <param name="Principal">The application or person whose credentials made the change, or <c>cert:NAME</c> for a certificate; null for a writer with neither.</param>
/// <param name="Keyspace">Null if it was deleted and its name is not known.</param>
/// <param name="Changes">The first of them, at most 20.</param>
/// <param name="ChangeCount">How many there are in all.</param>
public sealed record AuditEntry(Revision Revision, DateTimeOffset CommittedAt, string? Principal, string? Keyspace, IReadOnlyList<AuditedChange> Changes, int ChangeCount)
{
    /// <summary>The guards that refused the change and that its writer has overridden, with a space between them; null if there were none.</summary>
    public string? OverriddenGuards { get; init; }
}

/// <summary>What was done to a key or to a keyspace.</summary>
/// <param name="Kind">What was done.</param>
/// <param name="Key">The key, or the prefix of those that were deleted; empty for a change of the keyspace itself.</param>
public readonly record struct AuditedChange(ChangeKind Kind, Key Key);

/// <summary>One page of changes, the newest first.</summary>
/// <param name="Next">Pass it as <see cref="AuditFilter.Before"/> to get the next page; null after the last one.</param>
/// <param name="RetainedFrom">On the last page: earlier changes than this revision are no longer retained. Null if there were none.</param>
public sealed record AuditPage(IReadOnlyList<AuditEntry> Entries, Revision? Next, Revision? RetainedFrom);
