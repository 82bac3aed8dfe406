using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>The policies of a View. Read again only where they have changed: a read that is judged costs two look-ups more. Safe for concurrent use.</summary>
internal sealed class AccessPolicies(AccessCopyFile upstream)
{
    /// <summary>Earlier policies that are kept for <see cref="Recall"/>.</summary>
    private const int MaxEarlier = 4;

    private sealed record Known(
        KeyspaceId Id, ChainHash Chain, HistoryId History, KeyspaceSequence Sequence, Revision Since, AccessPolicy Policy);

    private sealed record Narrowed(AccessPolicy Stored, AccessCopy Copy, AccessPolicy Policy);

    private volatile Known? _known;
    private volatile Known[] _earlier = [];
    private volatile Narrowed? _narrowed;

    public RolloutPolicies Rollouts { get; init; } = new();

    /// <inheritdoc cref="RolloutPolicy.RightsOf"/>
    public RightsTarget RightsOf(View view, string keyspace) => Rollouts.Of(view).RightsOf(keyspace);

    /// <summary>The newer rows that this node has from its upstream, if any.</summary>
    public AccessCopyFile Upstream => upstream;

    /// <summary>
    /// The policies in force: those of the View, without what the upstream has removed since. Null where this store does not
    /// hold the policies, so that nobody can be judged.
    /// </summary>
    public AccessPolicy? Of(View view)
    {
        var stored = StoredIn(view);
        if (stored is null || upstream.AheadOf(view.Progress) is not { } copy)
        {
            return stored;
        }

        if (_narrowed is not { } narrowed || narrowed.Stored != stored || narrowed.Copy != copy)
        {
            _narrowed = narrowed = new(stored, copy, stored.NarrowedBy(copy.Policy));
        }

        return narrowed.Policy;
    }

    /// <summary>The newest rows that this node knows: those from its upstream, or those of the View.</summary>
    public AccessVersion NewestVersion(View view) => upstream.AheadOf(view.Progress)?.Version ?? VersionOf(view);

    /// <summary>Up to where a store in this state enforces all removals.</summary>
    public LogPosition EnforcedAt(StoreProgress progress) => upstream.AheadOf(progress)?.Version.Position
        ?? (progress.Subscription.Includes(AccessPolicy.Keyspace) ? progress.Position : LogPosition.None);

    /// <summary>Writes a page of the rows of <see cref="NewestVersion"/>, as <see cref="AccessCopy.ReadPage"/> does.</summary>
    public (AccessVersion Version, byte[]? Next) ReadNewest(View view, ReadOnlySpan<byte> start, int maxBytes, ByteWriter page)
    {
        if (upstream.AheadOf(view.Progress) is { } copy)
        {
            return (copy.Version, copy.ReadPage(start, maxBytes, page));
        }

        if (view.FindKeyspace(AccessPolicy.Keyspace) is { } keyspace)
        {
            using var rows = view.OpenRows(keyspace.Id);
            for (var more = rows.Seek(start); more; more = rows.Next())
            {
                if (page.Length >= maxBytes)
                {
                    return (VersionOf(view), rows.Key.ToArray());
                }

                AccessRowBlock.WriteRow(page, rows.Key, rows.Row.Value);
            }
        }

        return (VersionOf(view), null);
    }

    private static AccessVersion VersionOf(View view)
    {
        if (!view.Progress.Subscription.Includes(AccessPolicy.Keyspace))
        {
            return default;
        }

        if (view.FindKeyspace(AccessPolicy.Keyspace) is not { } keyspace)
        {
            return new(view.Progress.Cluster, view.Position, ChainHash.Empty);
        }

        return view.FindKeyspace(keyspace.Id) is { } state ? new(view.Progress.Cluster, view.Position, state.Chain) : default;
    }

    /// <summary>As <see cref="Of"/>, exactly as the rows of the View say.</summary>
    public AccessPolicy? StoredIn(View view)
    {
        if (view.FindKeyspace(AccessPolicy.Keyspace) is not { } keyspace)
        {
            return AccessPolicy.Empty;
        }

        if (view.FindKeyspace(keyspace.Id) is not { } state)
        {
            return null;
        }

        if (_known is { } known && known.Id == state.Id && known.Chain == state.Chain)
        {
            return known.Policy;
        }

        var policy = PolicyRows.Read<AccessPolicy>(view, state.Id, out var since);
        var read = _known = new(state.Id, state.Chain, view.Position.History, state.Sequence, since, policy);
        _earlier = [.. _earlier.Where(other => other.Chain != read.Chain).TakeLast(MaxEarlier), read];
        return policy;
    }

    /// <summary>The policies after a change of their keyspace, with the revision of their newest row, if this node has judged by them.</summary>
    public (Revision Since, AccessPolicy Policy)? Recall(HistoryId history, KeyspaceId keyspace, KeyspaceSequence sequence) =>
        Array.Find(_earlier, known => (known.History, known.Id, known.Sequence) == (history, keyspace, sequence)) is { } found
            ? (found.Since, found.Policy)
            : null;

    /// <summary>
    /// Null where a principal may make a change by the policies of a View, or where this store does not hold them; else the outcome that refuses it.
    /// </summary>
    /// <param name="credential">Its <see cref="CredentialId"/>; null to check only the name.</param>
    public CommitOutcome? Judge(View view, string principal, string? credential, in CommandView command, LogTime now)
    {
        if (Of(view) is not { } policy)
        {
            return null;
        }

        if (credential is not null && !policy.HasCredential(principal, credential))
        {
            return CommitOutcome.CredentialRefused;
        }

        if ((WriteRights.NamedBy(command) ?? view.FindKeyspace(command.Keyspace)?.Name) is not { Value: var keyspace })
        {
            return view.Progress.Subscription.IsAll ? CommitOutcome.KeyspaceNotFound : null;
        }

        return WriteRights.Judge(policy.Of(principal, now).At(view.Progress.FeatureLevel), principal, RightsOf(view, keyspace), command);
    }
}
