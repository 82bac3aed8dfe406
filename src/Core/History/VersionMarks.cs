using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Finds out what became of the versions that writers made of a staged key. The hub does not record that, so it compares the histories
/// of the writers' keyspace, the first ring and the stable copy.
/// </summary>
internal static class VersionMarks
{
    /// <summary>For each copy, because a page of the history must be read in bounded time.</summary>
    private const int MaxRequests = 10;

    /// <param name="versions">Of the writers' keyspace, the newest first.</param>
    public static async Task<IEnumerable<KeyVersion>> AddAsync(
        StagedPast past, Key key, IReadOnlyList<KeyVersion> versions, CancellationToken cancellation)
    {
        if (versions.Count == 0)
        {
            return versions;
        }

        // The stable copy is read last, so that a change which passes meanwhile does not look as if it was taken back.
        var from = versions[^1].Revision;
        var next = await ReadAsync(past.Next, key, from, cancellation).ConfigureAwait(false);
        var ring = await ReadAsync(past.FirstRing, key, from, cancellation).ConfigureAwait(false);
        var stable = await ReadAsync(past.Stable, key, from, cancellation).ConfigureAwait(false);
        return versions.Select(version => version with { Rollout = OutcomeOf(version, next, ring, stable) });
    }

    private static async Task<KeyTimeline> ReadAsync(IKeyspace copy, Key key, Revision from, CancellationToken cancellation)
    {
        try
        {
            return await KeyTimeline.ReadAsync(copy, key, from, MaxRequests, cancellation).ConfigureAwait(false);
        }
        catch (QuicksilverException)
        {
            // The versions are still useful if the caller or its node cannot read a copy.
            return KeyTimeline.Unknown;
        }
    }

    private static VersionOutcome OutcomeOf(KeyVersion version, KeyTimeline next, KeyTimeline ring, KeyTimeline stable)
    {
        var (written, hash) = (version.Revision, RolloutReader.HashOf(version.Entry));
        if (next.At(written) is null)
        {
            return VersionOutcome.Unknown;
        }

        var repeated = next.FindRepeat(written, hash);
        if (stable.Find(hash, written, repeated) is not null)
        {
            return VersionOutcome.Served;
        }

        if (stable.At(written) is null)
        {
            return VersionOutcome.Unknown;
        }

        if (repeated is null && ring.Present == hash)
        {
            return VersionOutcome.Pending;
        }

        if (ring.Find(hash, written, repeated) is not null)
        {
            return VersionOutcome.TakenBack;
        }

        if (ring.At(written) is null)
        {
            return VersionOutcome.Unknown;
        }

        return repeated is null && next.Present == hash ? VersionOutcome.Pending : VersionOutcome.NeverServed;
    }
}
