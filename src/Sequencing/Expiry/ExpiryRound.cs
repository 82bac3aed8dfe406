using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// The commands for some keys that are due. They are deleted, except those in the copies of a staged keyspace that their writer has
/// renewed: these are put again with the value that the copy has.
/// </summary>
internal sealed class ExpiryRound(View view, LogTime now, Func<ulong> random, UnreadableRows unreadable)
{
    /// <summary>A key that has less left is not put again: it stays until it ends in the writers' keyspace, or is renewed again.</summary>
    private const long MinRenewalMilliseconds = 1_000;

    /// <summary>No renewal is added to a round that has this size.</summary>
    private const int MaxRenewalBytes = 256 * 1024;

    /// <summary>For a key that its writer has made permanent, while that change is on its way to the copy.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(30);

    private long _renewalBytes;
    private long _largeBytes;

    public List<ReadOnlyMemory<byte>> Deletions { get; } = [];

    public List<ReadOnlyMemory<byte>> Renewals { get; } = [];

    /// <summary>Keys that are not in <see cref="Deletions"/>, and have to be found again whatever becomes of their renewal.</summary>
    public int Spared { get; private set; }

    /// <summary>Adds the due keys of one keyspace. Throws <see cref="StorageException"/>.</summary>
    public void Add(KeyspaceId keyspace, List<Expiry> due)
    {
        if (CopyLifetimes.Of(view, keyspace) is { } copies && copies.Next != keyspace)
        {
            var puts = new List<Mutation>();
            Spared += due.RemoveAll(expiry => TrySpare(copies, expiry, puts));
            if (puts.Count > 0)
            {
                // Invariant: a step writes the state before it changes a copy, so this cannot put back a value that a step has replaced.
                using var state = view.Get(view.FindKeyspace(RolloutNames.Keyspace)!.Id, copies.Staged.StateKey.Span);
                Condition[] fence = [Condition.RevisionIs(copies.Staged.StateKey, state.Row.Revision)];
                var renewal = new ByteWriter();
                CommandWriter.WriteTransaction(renewal, keyspace, new(now, random(), random()), fence, puts, CommandOptions.RolloutStep);
                Renewals.Add(renewal.WrittenMemory);
            }
        }

        if (due.Count > 0)
        {
            var deletion = new ByteWriter();
            CommandWriter.WriteExpire(deletion, new(now, random(), random()), keyspace, [.. due]);
            Deletions.Add(deletion.WrittenMemory);
        }
    }

    private bool TrySpare(CopyLifetimes copies, Expiry expiry, List<Mutation> puts)
    {
        try
        {
            using var row = view.Get(expiry.Keyspace, expiry.Key.Span);
            if (!row.Found || row.Row.Revision != expiry.Revision || copies.WrittenEndOf(expiry.Key.Span) is not { } written)
            {
                return false;
            }

            var state = copies.Staged.State;
            var end = written == LogTime.None && state.Phase != RolloutPhase.Held ? now.Add(Grace) : written;
            if (state.IsSettled && end.Value - now.Value >= MinRenewalMilliseconds && _renewalBytes < MaxRenewalBytes
                && CopyLifetimes.PutOf(expiry.Key, row.Row, end, now) is var put
                && _largeBytes + put.LargeBytes <= Limits.MaxLargeValueBytes)
            {
                puts.Add(put);
                (_renewalBytes, _largeBytes) = (_renewalBytes + KeyspaceDifference.SizeOf(put), _largeBytes + put.LargeBytes);
            }

            return end > now;
        }
        catch (StorageException e)
        {
            // One corrupted row must not keep all other keys from expiring.
            unreadable.Warn(e);
            return true;
        }
    }
}
