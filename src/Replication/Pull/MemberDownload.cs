using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>
/// Makes the store of a node that joins the hub the same as that of a member: by a snapshot, then by what its change log has meanwhile. A store that was
/// begun goes on by the log, and gets a new snapshot where the log does not reach back to it any more. A member that is behind takes the log alone.
/// </summary>
internal sealed partial class MemberDownload(ReplicaIdentity self, NodeStore store, ILogger logger)
{
    /// <summary>
    /// A copy is done when the last part was no longer than this, in revisions and in bytes: what the hub did meanwhile must still be in its Raft log when
    /// this node asks for it, and after a cut that has 64 MiB.
    /// </summary>
    private const long SmallDistance = 5_000;
    private const long SmallBytes = 16L << 20;

    private const int MaxParts = 20;

    /// <summary>Whether a hub member can continue from a snapshot. Only a restored hub that has applied no entry has one without a term.</summary>
    internal static bool IsUsable(SnapshotHeader header, LogIndex atLeast) =>
        header.Progress.AppliedIndex >= atLeast && (header.AppliedTerm != default || header.Progress.AppliedIndex == LogIndex.None);

    /// <summary>
    /// True when the store has the state of the last answer of <paramref name="ask"/>; durable on return. False where that answer was null. Throws as
    /// <see cref="SnapshotDownload"/> and <see cref="LogDownload"/>, after which the next call goes on with what there is.
    /// </summary>
    /// <param name="node">The member that is copied.</param>
    /// <param name="ask">Its progress now, from one View; null where it is of no use.</param>
    public async Task<bool> FillAsync(
        NodeId node, ISnapshotSource snapshots, ILogSource log, Func<CancellationToken, Task<StoreProgress?>> ask, CancellationToken cancellation)
    {
        for (var isFresh = store.Progress.Cluster.IsNone; ; isFresh = true)
        {
            if (isFresh)
            {
                // As that of no Raft entry: what the hub says of its members may be newer. The log says the rest.
                using var snapshot = await new SnapshotDownload(self, store, logger) { WithKeptRows = true }.ReceiveAsync(snapshots, node, isOfUse: null, cancellation).ConfigureAwait(false);
                store.Install(snapshot, joins: true);
            }

            var (goesOn, source) = await CopyPartsAsync(node, log, ask, cancellation).ConfigureAwait(false);
            if (goesOn)
            {
                if (source is not null)
                {
                    MemberImport.Complete(store, source);
                }

                return source is not null;
            }

            if (isFresh)
            {
                throw new InvalidOperationException($"The change log of '{node}' does not continue its own snapshot at revision {store.Progress.Position.Revision}.");
            }

            LogTooOld(node, store.Progress.Position.Revision.Value);
        }
    }

    /// <summary>
    /// For a member that is behind the Raft log: copies the change log alone. Returns the last answer of <paramref name="ask"/>, whose state the store has;
    /// the store is that of no Raft entry until <see cref="RaftLogStore.Begin"/>. Null where only a snapshot helps, or the store has one that the node is
    /// behind. Throws as <see cref="FillAsync"/>, also where the node has not applied <paramref name="atLeast"/>.
    /// </summary>
    /// <param name="ask">Progress of the node now, from one View, and the term of its Raft entry; 0 from a build that does not say it.</param>
    public async Task<(StoreProgress Progress, Term AppliedTerm)?> CopyLogAsync(
        NodeId node, ILogSource log, LogIndex atLeast, Func<CancellationToken, Task<(StoreProgress Progress, Term AppliedTerm)>> ask, CancellationToken cancellation)
    {
        Term term = default;
        var (_, copied) = await CopyPartsAsync(
            node, log,
            async stop =>
            {
                (var source, term) = await ask(stop).ConfigureAwait(false);
                if (source.AppliedIndex < atLeast)
                {
                    throw new InvalidOperationException($"'{node}' has applied Raft entry {source.AppliedIndex}, and this member needs {atLeast}.");
                }

                return term == default || source.AppliedIndex < store.Progress.AppliedIndex ? null : source;
            },
            cancellation).ConfigureAwait(false);
        return copied is null ? null : (copied, term);
    }

    /// <summary>
    /// Copies the change log up to the last answer, which is returned, or until that is null. Not <c>GoesOn</c>: the log does not lead on from the store.
    /// </summary>
    private async Task<(bool GoesOn, StoreProgress? Source)> CopyPartsAsync(
        NodeId node, ILogSource log, Func<CancellationToken, Task<StoreProgress?>> ask, CancellationToken cancellation)
    {
        for (var part = 1; ; part++)
        {
            if (await ask(cancellation).ConfigureAwait(false) is not { } source)
            {
                return (true, null);
            }

            var distance = source.Position.Revision.Value - store.Progress.Position.Revision.Value;
            LogCopying(node, source.Position.Revision.Value, distance);
            var download = new LogDownload(self, store);
            if (!await download.TryCopyAsync(log, source.Position.Revision, cancellation).ConfigureAwait(false))
            {
                return (false, null);
            }

            // After each part: the last one is short, and so is what it leaves.
            MemberImport.DropExpired(store, source.LogTime);
            if ((distance <= SmallDistance && download.ReceivedBytes <= SmallBytes) || part >= MaxParts)
            {
                return (true, source);
            }
        }
    }

    [LoggerMessage(1, LogLevel.Information, "Copying the change log of {Source} up to revision {Revision} ({Distance} revisions)")]
    private partial void LogCopying(NodeId source, long revision, long distance);

    [LoggerMessage(2, LogLevel.Information, "The change log of {Source} does not continue the copy at revision {Revision}; installing a new snapshot")]
    private partial void LogTooOld(NodeId source, long revision);
}
