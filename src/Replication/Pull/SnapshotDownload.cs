using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>How far a snapshot is received.</summary>
/// <param name="ReceivedBytes">By this process.</param>
/// <param name="EstimatedBytes">In all.</param>
internal sealed record SnapshotProgress(NodeId Source, long ReceivedBytes, long EstimatedBytes)
{
    /// <summary>About the part that is received, 0 to 1; null if the source does not say.</summary>
    internal double? Share { get; init; }

    internal TimeSpan? Left { get; init; }

    /// <summary>No bytes are due: the node installs the snapshot, or waits for its source to return.</summary>
    internal bool IsPaused { get; init; }
}

/// <summary>
/// Receives a snapshot of another node, block by block, aside from what the store has; installs nothing. What was received stays over
/// failures and restarts, and the next call goes on with it where the source still holds that state.
/// </summary>
internal sealed partial class SnapshotDownload(ReplicaIdentity self, NodeStore store, ILogger logger)
{
    /// <summary>Room that must be left: for what else a node writes meanwhile.</summary>
    private const long SpareBytes = 64L << 20;

    /// <summary>How often a source may forget the snapshot before it is given up.</summary>
    private const int MaxLost = 3;

    private const long ReportBytes = 256L << 20;

    private const string LacksValues =
        "The upstream is in a sharded region and has only some of the values, and this node needs all. Use the hub or a node that is not sharded as its upstream (Quicksilver:Upstreams).";

    private SnapshotProgress? _progress;

    // Of the session that was last received from, over all calls.
    private (long Session, long Bytes) _received;

    internal TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>
    /// For a caller whose link returns to the source that <see cref="Progress"/> names: how long a call with another source waits for its
    /// cancellation, before it gives up what was received.
    /// </summary>
    internal Func<IncomingSnapshot, TimeSpan> Patience { get; init; } = static _ => TimeSpan.Zero;

    /// <summary>True for a hub member, which also copies what the source keeps for undo.</summary>
    internal bool WithKeptRows { get; init; }

    /// <summary>What is being received; null for nothing.</summary>
    public SnapshotProgress? Progress => Volatile.Read(ref _progress);

    /// <summary>
    /// Returns the whole snapshot; the caller installs or disposes it. Throws <see cref="InvalidOperationException"/> where the source
    /// cannot serve this store; whatever the source throws; <see cref="MalformedDataException"/> where a block is not what it says;
    /// <see cref="StorageException"/> (Io) where the disk has no room.
    /// </summary>
    /// <param name="node">The source's node. An incomplete snapshot of another one cannot be gone on with.</param>
    /// <param name="isOfUse">What the snapshot must be; null where any will do that is not behind the store.</param>
    /// <param name="wanted">The keyspaces that the store is to hold; null for all.</param>
    /// <param name="held">Those that it keeps, for a snapshot of what is to be added; null for a snapshot that takes the place of everything.</param>
    public async Task<IncomingSnapshot> ReceiveAsync(
        ISnapshotSource source, NodeId node, Func<SnapshotHeader, bool>? isOfUse, CancellationToken cancellation,
        Subscription? wanted = null, Subscription? held = null)
    {
        wanted ??= Subscription.All;
        var snapshot = store.OpenIncoming();
        try
        {
            bool IsOfUse(SnapshotHeader header) =>
                header.Progress.Subscription.Equals(wanted) && Equals(header.Except, held) && header.Suits(store.Options)
                && (header.Progress.Position.Revision >= store.Progress.Position.Revision
                    || header.Progress.Position.History.Replaces(store.Progress.Position.History)
                    || store.Fence.IsDismissed(store.Progress.Position.History))
                && !store.Fence.Excludes(header.Progress.Cluster, header.Progress.Position.History)
                && isOfUse?.Invoke(header) != false;

            // What is there may be of another time, before this store went on by itself.
            var begun = snapshot.Header is { } stored && !IsInPlace(stored) && IsOfUse(stored) ? stored : null;
            if (begun is not null && begun.Source != node && !snapshot.IsComplete)
            {
                await AwaitSourceAsync(snapshot, cancellation).ConfigureAwait(false);
                begun = null;
            }

            if (begun is not null)
            {
                LogResumed(begun.Source, begun.Progress.Position.Revision.Value, snapshot.StoredBytes >> 20);
            }

            for (var lost = 0; ; lost++, begun = null)
            {
                if (begun is null)
                {
                    await BeginAsync(source, snapshot, wanted, held, IsOfUse, cancellation).ConfigureAwait(false);
                }

                var status = await FetchAsync(source, snapshot, cancellation).ConfigureAwait(false);
                if (status == SnapshotStatus.Ok)
                {
                    break;
                }

                if (status != SnapshotStatus.SessionLost || lost == MaxLost)
                {
                    throw new InvalidOperationException(
                        status == SnapshotStatus.NotHeld ? LacksValues : $"The upstream stopped sending the snapshot: {status}.");
                }
            }

            LogWhole(snapshot.Header!.Source, snapshot.Header.Progress.Position.Revision.Value, snapshot.ReceivedBytes >> 20);
            if (snapshot.Header.Source == node)
            {
                await source.CloseAsync(snapshot.Session, cancellation).ConfigureAwait(false);
            }

            return snapshot;
        }
        catch
        {
            snapshot.Dispose();
            throw;
        }
        finally
        {
            Volatile.Write(ref _progress, null);
        }
    }

    /// <summary>The progress of a snapshot that is being installed.</summary>
    internal SnapshotProgress WhileInstalled(SnapshotHeader header) =>
        new(header.Source, _received.Bytes, header.EstimatedBytes) { Share = 1, IsPaused = true };

    private async Task AwaitSourceAsync(IncomingSnapshot snapshot, CancellationToken cancellation)
    {
        var (header, left) = (snapshot.Header!, Patience(snapshot));
        if (left > TimeSpan.Zero)
        {
            LogAwaited((long)left.TotalSeconds, header.Source, snapshot.StoredBytes >> 20);
            Volatile.Write(ref _progress, new(header.Source, _received.Bytes, header.EstimatedBytes) { IsPaused = true });
            await Task.Delay(left, Time, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Receives the rest of the snapshot. Returns Ok, or the status with which the source has stopped.</summary>
    private async Task<SnapshotStatus> FetchAsync(ISnapshotSource source, IncomingSnapshot snapshot, CancellationToken cancellation)
    {
        var header = snapshot.Header!;
        var blocks = new BlockFetcher(
            request => source.NextAsync(request, cancellation).AsTask(), snapshot.Session, new(snapshot.Section, snapshot.After),
            header.SectionAfter, Time);
        var forecast = new Forecast(Time);
        var (reported, looked) = (snapshot.ReceivedBytes, snapshot.ReceivedBytes);
        _received = _received.Session == snapshot.Session ? _received : (snapshot.Session, 0);
        Volatile.Write(ref _progress, new(header.Source, _received.Bytes, header.EstimatedBytes));
        while (!snapshot.IsComplete)
        {
            var (answer, block) = await blocks.NextAsync().ConfigureAwait(false);
            if (answer.Status != SnapshotStatus.Ok)
            {
                return answer.Status;
            }

            snapshot.Add(block.Span);
            _received.Bytes += block.Length;
            var left = forecast.Left(answer.Share);
            Volatile.Write(
                ref _progress, new(header.Source, _received.Bytes, header.EstimatedBytes) { Share = answer.Share, Left = left });
            if (snapshot.ReceivedBytes - looked >= SpareBytes)
            {
                looked = snapshot.ReceivedBytes;
                if (store.FreeBytes < Spare)
                {
                    throw new StorageException(StorageFault.Io, $"The disk of the data directory has {store.FreeBytes >> 20} MiB left, and the snapshot of '{header.Source}' is incomplete. Free disk space.") { NeedsSpace = true };
                }
            }

            if (snapshot.ReceivedBytes - reported >= ReportBytes)
            {
                reported = snapshot.ReceivedBytes;
                LogReceived(header.Source, _received.Bytes >> 20, Forecast.Describe(answer.Share, left));
            }
        }

        return SnapshotStatus.Ok;
    }

    /// <summary>Or the node would stop replicating as soon as it has the snapshot.</summary>
    private long Spare => Math.Max(SpareBytes, store.Disk.MinFreeBytes);

    /// <summary>One that was put in place already may still lie there.</summary>
    private bool IsInPlace(SnapshotHeader header)
    {
        var (theirs, own) = (header.Progress, store.Progress);
        return header.Except is null && (theirs.Cluster, theirs.Position, theirs.Chain, theirs.Oldest) == (own.Cluster, own.Position, own.Chain, own.Oldest)
            && theirs.AppliedIndex <= own.AppliedIndex;
    }

    private async Task BeginAsync(
        ISnapshotSource source, IncomingSnapshot snapshot, Subscription wanted, Subscription? held, Func<SnapshotHeader, bool> isOfUse,
        CancellationToken cancellation)
    {
        var opened = await source.OpenAsync(
            new(
                self.Node, self.Region, store.Progress.Cluster, wanted.Patterns?.ToArray(), held?.Patterns?.ToArray(), held is not null,
                store.Progress.Position.Revision)
            {
                Newest = store.Fence.Newest, WithKeptRows = WithKeptRows, AcceptsStubs = store.Options.Region is not null,
            },
            cancellation).ConfigureAwait(false);
        if (opened.Status != SnapshotStatus.Ok)
        {
            throw new InvalidOperationException(opened.LacksValues ? LacksValues : $"The upstream does not send a snapshot: {opened.Status}.");
        }

        var header = SnapshotHeader.Read(opened.Header.Span);
        store.Fence.Hear(header.Progress.Cluster, header.Progress.Position.History, $"node {header.Source}");
        try
        {
            Require(header, isOfUse);
        }
        catch
        {
            // The source sends few at a time: others must not wait for one that is not fetched.
            await source.CloseAsync(opened.Session, cancellation).ConfigureAwait(false);
            throw;
        }

        snapshot.Begin(header, opened.Session);
        LogBegun(header.Source, header.Progress.Position.Revision.Value, header.EstimatedBytes >> 20);
    }

    private void Require(SnapshotHeader header, Func<SnapshotHeader, bool> isOfUse)
    {
        SnapshotInstaller.RequireSuitable(store, header);
        if (!isOfUse(header))
        {
            throw new InvalidOperationException($"The snapshot of '{header.Source}' is of revision {header.Progress.Position.Revision} and Raft entry {header.Progress.AppliedIndex} (term {header.AppliedTerm}), which is too old.");
        }

        // The table files, and the database that is made of them: it shares them where the file system can.
        if (store.FreeBytes - Spare < header.EstimatedBytes)
        {
            throw new StorageException(
                StorageFault.Io,
                $"The disk of the data directory has {store.FreeBytes >> 20} MiB left; a snapshot of '{header.Source}' needs about {(header.EstimatedBytes >> 20) + (Spare >> 20)} MiB. Free disk space, or move Quicksilver:DataDirectory to a larger disk.") { NeedsSpace = true };
        }
    }

    [LoggerMessage(1, LogLevel.Information, "Receiving snapshot from {Source} at revision {Revision}, about {Size} MiB on disk")]
    private partial void LogBegun(NodeId source, long revision, long size);

    [LoggerMessage(2, LogLevel.Information, "Receiving snapshot from {Source}: {Received} MiB of rows and records, {Progress}")]
    private partial void LogReceived(NodeId source, long received, string progress);

    [LoggerMessage(4, LogLevel.Information, "Waiting up to {Seconds} s for {Source} to resume its snapshot, of which {Size} MiB are on disk")]
    private partial void LogAwaited(long seconds, NodeId source, long size);

    [LoggerMessage(5, LogLevel.Information, "Resuming snapshot from {Source} at revision {Revision}, of which {Size} MiB are on disk")]
    private partial void LogResumed(NodeId source, long revision, long size);

    [LoggerMessage(3, LogLevel.Information, "Received snapshot from {Source} at revision {Revision} ({Received} MiB by this process)")]
    private partial void LogWhole(NodeId source, long revision, long received);
}
