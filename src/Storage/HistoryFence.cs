using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>
/// Remembers, also over restarts, that the hub was restored from a backup after this node got its data. The node must not write to the
/// history of its data any more: such writes would be lost. Also remembers the restores that an operator has dismissed as mistakes.
/// Safe for concurrent use.
/// </summary>
/// <remarks>
/// Only another node of the cluster may be believed here. Clients pass on session tokens, which anyone can make up, and a made-up history
/// would stop the hub. A dismissal is believed only from an operator, a hub member or an upstream.
/// </remarks>
/// <param name="own">Progress of the node's data.</param>
internal sealed class HistoryFence(string directory, Func<StoreProgress> own)
{
    public const string FileName = KnownRestores.HeardFile;

    /// <summary>Beyond this many, the earliest dismissed restore is forgotten.</summary>
    public const int MaxDismissed = 64;

    private readonly Lock _gate = new();
    private volatile KnownRestores _known = KnownRestores.Nothing(default);
    private HistoryId _vouched;

    /// <summary>Is raised after the fence has learned something.</summary>
    public event Action? Changed;

    /// <summary>The history that counts for the node's cluster: that of its data, or one that replaced it. Never a dismissed one.</summary>
    public HistoryId Newest => NewestFor(own());

    /// <summary>
    /// True if the node's data is of a history that was replaced or dismissed. False again once it has data of the right one.
    /// </summary>
    public bool IsReplaced => own() is { Cluster.IsNone: false } progress && NewestFor(progress) != progress.Position.History;

    /// <summary>The restore that has replaced the node's data; null if there is none.</summary>
    public HeardRestore? Heard =>
        own() is { Cluster.IsNone: false } progress && KnownFor(progress)?.Heard is { } heard
        && heard.History.Replaces(progress.Position.History)
            ? heard
            : null;

    /// <summary>
    /// As <see cref="Heard"/>, unless an upstream has confirmed it. Such a restore may be a mistake, so the node serves reads of its own
    /// history and does not move sessions to the new one. Nothing confirms a restore to a hub member.
    /// </summary>
    public HeardRestore? Unconfirmed => _known.IsConfirmed ? null : Heard;

    /// <summary>The cluster that <see cref="Newest"/> is of: that of the data, or of the upstream if there is no data yet.</summary>
    public ClusterUuid Cluster => own().Cluster is { IsNone: false } cluster ? cluster : _known.Cluster;

    /// <summary>Histories of restores that an operator has declared mistakes. The caller does not change the array.</summary>
    public HistoryId[] Dismissed => KnownFor(own())?.Dismissed ?? [];

    public bool IsDismissed(HistoryId history) => history.IsRestored && Dismissed.Contains(history);

    /// <summary>Reads what an earlier run has heard. Throws <see cref="StorageException"/> (Io).</summary>
    public void Load()
    {
        try
        {
            // A directory whose data was moved away starts from nothing, and may join any cluster.
            if (own().Cluster is { IsNone: false } cluster)
            {
                _known = KnownRestores.Read(directory, cluster);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StorageException(StorageFault.Io, $"Cannot read what '{directory}' has about restores: {e.Message}", e);
        }
    }

    /// <summary>Another node has, or knows of, this history. Returns true if that is news.</summary>
    /// <param name="source">That node, as <see cref="HeardRestore.Source"/>.</param>
    public bool Hear(ClusterUuid cluster, HistoryId history, string source = "another node", string? gateway = null) =>
        history.IsRestored && !own().Cluster.IsNone
            && Learn(cluster, known => WithHeard(known, new(history, source, gateway), isConfirmed: false));

    /// <summary>As <see cref="Hear"/>, for an answer of an upstream, also if the replica has no data. Cheap unless it is news.</summary>
    /// <param name="isConfirmed">False if the upstream has only heard of that history.</param>
    public void HearFromUpstream(ClusterUuid cluster, HistoryId history, bool isConfirmed = true)
    {
        if (!history.IsNone && history != HistoryId.Original && history != own().Position.History)
        {
            Learn(cluster, known => WithHeard(known, new(history, "its upstream", null), isConfirmed));
        }
    }

    /// <summary>
    /// For an answer of another node of the region that is not a configured upstream. Returns <see cref="IsBelievable"/>: if that is false,
    /// the restore stops writes, and nothing may be taken from that node.
    /// </summary>
    /// <param name="isConfirmed">False if the neighbour has only heard of that history.</param>
    public bool HearFromNeighbour(ClusterUuid cluster, HistoryId history, NodeId neighbour, bool isConfirmed = true)
    {
        if (!IsBelievable(cluster, history))
        {
            Hear(cluster, history, $"node {neighbour}");
            return false;
        }

        HearFromUpstream(cluster, history, isConfirmed);
        return true;
    }

    /// <summary>
    /// False for a restore that no configured upstream is known to have. Invariant: a neighbour alone never replaces this node's data,
    /// because it may have been pointed at a test of a backup.
    /// </summary>
    public bool IsBelievable(ClusterUuid cluster, HistoryId history)
    {
        // Other checks reject another cluster, and name it.
        if (!history.IsRestored
            || (own() is { Cluster.IsNone: false } data && (data.Cluster != cluster || data.Position.History == history)))
        {
            return true;
        }

        lock (_gate)
        {
            return history == _vouched || (_known.IsConfirmed && history == _known.Heard?.History);
        }
    }

    /// <summary>A configured upstream has this history, so neighbours that have it are believed. It is not stored.</summary>
    public void Vouch(HistoryId history)
    {
        lock (_gate)
        {
            _vouched = history.IsRestored ? history : _vouched;
        }
    }

    /// <summary>An upstream or a hub member knows that these restores were dismissed.</summary>
    public void HearDismissed(ClusterUuid cluster, IReadOnlyList<HistoryId>? histories)
    {
        if (histories is { Count: > 0 })
        {
            Learn(cluster, known => WithDismissed(known, histories));
        }
    }

    /// <summary>
    /// An operator declares a restore a mistake. Durable on return; after <see cref="StorageException"/> (Io) nothing has
    /// changed.
    /// </summary>
    public void Dismiss(HistoryId history)
    {
        lock (_gate)
        {
            var progress = own();
            var next = WithDismissed(KnownFor(progress) ?? KnownRestores.Nothing(progress.Cluster), [history]);
            try
            {
                next.Write(directory);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw new StorageException(StorageFault.Io, $"Cannot write to '{directory}': {e.Message}", e);
            }

            _known = next;
        }

        Changed?.Invoke();
    }

    /// <summary>True if a history of a cluster is known to be replaced or dismissed.</summary>
    public bool Excludes(ClusterUuid cluster, HistoryId history) =>
        !history.IsNone && (Newest.Replaces(history) || IsDismissed(history)) && cluster == Cluster;

    /// <summary>
    /// The position of some data; if its history was replaced, the start of the newest one instead. So a refusal tells its
    /// receiver.
    /// </summary>
    public LogPosition Tell(StoreProgress progress) => NewestFor(progress) is var newest && newest != progress.Position.History
        ? progress.Position with { History = newest, Revision = Revision.None }
        : progress.Position;

    private KnownRestores? KnownFor(StoreProgress progress) =>
        _known is var known && (progress.Cluster.IsNone || known.Cluster == progress.Cluster) ? known : null;

    private HistoryId NewestFor(StoreProgress progress) =>
        KnownFor(progress) is { } known ? NewestOf(known, progress) : progress.Position.History;

    private static HistoryId NewestOf(KnownRestores known, StoreProgress progress)
    {
        var history = progress.Position.History;
        if (known.Dismissed.Contains(history))
        {
            return known.Heard?.History ?? HistoryId.Original;
        }

        return known.Heard is { } heard && (progress.Cluster.IsNone || heard.History.Replaces(history)) ? heard.History : history;
    }

    private KnownRestores WithHeard(KnownRestores known, HeardRestore heard, bool isConfirmed)
    {
        if (known.Dismissed.Contains(heard.History))
        {
            return known;
        }

        if (heard.History == known.Heard?.History)
        {
            return isConfirmed && !known.IsConfirmed ? known with { IsConfirmed = true } : known;
        }

        // A node without data, or with dismissed data, has no history to compare with.
        var newest = NewestOf(known, own());
        var isNews = newest.IsNone || newest == HistoryId.Original || heard.History.Replaces(newest);
        return isNews ? known with { Heard = heard, IsConfirmed = isConfirmed } : known;
    }

    private static KnownRestores WithDismissed(KnownRestores known, IReadOnlyList<HistoryId> histories)
    {
        var restores = known.Dismissed.Union(histories).Where(one => one.IsRestored);
        HistoryId[] all = [.. restores.OrderBy(one => (one.High, one.Low)).TakeLast(MaxDismissed)];
        if (all.SequenceEqual(known.Dismissed))
        {
            return known;
        }

        return known.Heard is { } heard && all.Contains(heard.History)
            ? new(known.Cluster, null, false, all)
            : known with { Dismissed = all };
    }

    /// <param name="change">Returns its argument if there is no news.</param>
    private bool Learn(ClusterUuid cluster, Func<KnownRestores, KnownRestores> change)
    {
        if (cluster.IsNone || (own().Cluster is { IsNone: false } ours && ours != cluster))
        {
            return false;
        }

        lock (_gate)
        {
            var before = _known.Cluster == cluster ? _known : KnownRestores.Nothing(cluster);
            var next = change(before);
            if (ReferenceEquals(next, before))
            {
                return false;
            }

            // In memory first: the node stops using the old history even if its disk is full.
            _known = next;
            TrySave(own().Cluster.IsNone ? next with { Heard = null } : next);
        }

        Changed?.Invoke();
        return true;
    }

    private void TrySave(KnownRestores known)
    {
        try
        {
            if (known.Heard is not null || known.Dismissed.Length > 0)
            {
                known.Write(directory);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // After a restart the node learns it again from the first peer that it reaches.
        }
    }
}
