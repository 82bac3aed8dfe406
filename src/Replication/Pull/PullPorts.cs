using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>Does what takes time for a <see cref="Puller"/>.</summary>
internal interface IPullDriver
{
    /// <summary>The gateway of the link that is up; null if none is.</summary>
    string? Gateway { get; }

    /// <summary>Starts a call, a wait or a download. Its result is a later event, never a step within this call.</summary>
    void Begin(PullAction action);
}

/// <summary>One link to an upstream. It may be lost already. The methods are those of <see cref="IUpstream"/>.</summary>
internal interface IPullLink
{
    string Gateway { get; }

    void Heard(TimeSpan? age, LogPosition position, bool isPaused);

    void Leave(SourceFault fault, string why);
}

/// <summary>The store of a replica, and the snapshot that was received for it. All methods can throw <see cref="StorageException"/>.</summary>
internal interface IPulledStore
{
    /// <summary>Any thread may read it.</summary>
    StoreProgress Progress { get; }

    /// <summary>Why the disk takes no more pages, and the data directory; null if it has enough free space.</summary>
    (string Problem, string Path)? LowDisk { get; }

    /// <summary>Sender and state of the snapshot. Only after <see cref="PullEvent.SnapshotReceived"/>.</summary>
    (NodeId Source, StoreProgress Progress) Received { get; }

    /// <summary>Deletes the keyspaces that are not wanted. True if there are keyspaces to add.</summary>
    bool Subscribe(Subscription wanted);

    /// <inheritdoc cref="KeyspaceChanges.TryWiden"/>
    bool TryWiden(Subscription wanted);

    /// <inheritdoc cref="PageApplier.Apply"/>
    StoreProgress Apply(LogPage page, (Revision Revision, ChainHash Chain)? upTo);

    /// <summary>Adds the keyspaces of the snapshot. Throws <see cref="ArgumentException"/> if it does not fit the store.</summary>
    void AddReceived();

    /// <summary>Replaces the state by the snapshot. Throws <see cref="ArgumentException"/> if it does not fit the store.</summary>
    /// <param name="quarantinedAt">Names the archive of the old database; null for no archive.</param>
    void InstallReceived(DateTimeOffset? quarantinedAt);

    /// <inheritdoc cref="RestoredHistory.MayAdopt"/>
    bool MayAdopt => true;

    /// <inheritdoc cref="RestoredHistory.Adopt"/>
    void Adopt(HistoryId history);

    /// <summary>Closes the snapshot after an attempt to add or install it.</summary>
    void ReleaseReceived();

    /// <summary>Deletes what there is of a snapshot, complete or not.</summary>
    void DiscardIncoming();
}
