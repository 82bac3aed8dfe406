using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>
/// Remembers, also over restarts, that the hub was restored from a backup after this node got its data. The node must not take part in the history of its
/// data any more: writes to it would be lost. Safe for concurrent use.
/// </summary>
/// <remarks>
/// Only another node of the cluster may be believed here. Clients pass on session tokens, which anyone can make up, and a made-up history would stop the hub.
/// </remarks>
/// <param name="own">Progress of the node's data.</param>
internal sealed class HistoryFence(string directory, Func<StoreProgress> own)
{
    public const string FileName = "restored";

    private const int FileBytes = ClusterUuid.SizeBytes + HistoryId.SizeBytes;

    private readonly string _path = Path.Combine(directory, FileName);
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _replaced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Heard? _heard;

    private sealed record Heard(ClusterUuid Cluster, HistoryId History);

    /// <summary>The newest history of the node's cluster that it knows of: that of its data, or one that replaced it.</summary>
    public HistoryId Newest => NewestFor(own());

    /// <summary>True if the node's data is of a history that was replaced. False again once it has data of the new one.</summary>
    public bool IsReplaced => own() is { Cluster.IsNone: false } progress && NewestFor(progress) != progress.Position.History;

    /// <summary>The cluster that <see cref="Newest"/> is of: that of the data, or of the upstream if there is no data yet.</summary>
    public ClusterUuid Cluster => own().Cluster is { IsNone: false } cluster ? cluster : _heard?.Cluster ?? default;

    /// <summary>Completes the first time that <see cref="IsReplaced"/> is true.</summary>
    public Task Replaced => _replaced.Task;

    /// <summary>Reads what an earlier run has heard. Throws <see cref="StorageException"/> (Io).</summary>
    public void Load()
    {
        try
        {
            // A directory whose data was moved away starts from nothing, and may join any cluster.
            if (!own().Cluster.IsNone && File.Exists(_path) && new FileInfo(_path).Length == FileBytes)
            {
                var bytes = File.ReadAllBytes(_path);
                _heard = new(ClusterUuid.Read(bytes), HistoryId.Read(bytes.AsSpan(ClusterUuid.SizeBytes)));
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StorageException(StorageFault.Io, $"Cannot read the file '{_path}': {e.Message}", e);
        }

        if (IsReplaced)
        {
            _replaced.TrySetResult();
        }
    }

    /// <summary>Another node has, or knows of, this history. Cheap unless it is news. Returns true if it is.</summary>
    public bool Hear(ClusterUuid cluster, HistoryId history)
    {
        if (!IsNews(cluster, history))
        {
            return false;
        }

        lock (_gate)
        {
            if (!IsNews(cluster, history))
            {
                return false;
            }

            // In memory first: the node stops using the old history even if its disk is full.
            _heard = new(cluster, history);
            Save(cluster, history);
        }

        _replaced.TrySetResult();
        return true;
    }

    /// <summary>As <see cref="Hear"/>, for an answer of an upstream. A replica without data remembers it too, until its process ends.</summary>
    public void HearFromUpstream(ClusterUuid cluster, HistoryId history)
    {
        if (!own().Cluster.IsNone)
        {
            Hear(cluster, history);
            return;
        }

        lock (_gate)
        {
            if (!cluster.IsNone && !history.IsNone && (_heard is not { } heard || heard.Cluster != cluster || history.Replaces(heard.History)))
            {
                _heard = new(cluster, history);
            }
        }
    }

    /// <summary>True if a history of a cluster is known to be replaced.</summary>
    public bool Excludes(ClusterUuid cluster, HistoryId history) => !history.IsNone && Newest.Replaces(history) && cluster == Cluster;

    /// <summary>The position of some data; if its history was replaced, the start of the newest one instead. So a refusal tells its receiver.</summary>
    public LogPosition Tell(StoreProgress progress) => NewestFor(progress) is var newest && newest != progress.Position.History
        ? progress.Position with { History = newest, Revision = Revision.None }
        : progress.Position;

    private bool IsNews(ClusterUuid cluster, HistoryId history) =>
        history.IsRestored && !cluster.IsNone && own() is var progress && cluster == progress.Cluster && history.Replaces(NewestFor(progress));

    private HistoryId NewestFor(StoreProgress progress) =>
        _heard is { } heard
        && (progress.Cluster.IsNone || (heard.Cluster == progress.Cluster && heard.History.Replaces(progress.Position.History)))
            ? heard.History
            : progress.Position.History;

    private void Save(ClusterUuid cluster, HistoryId history)
    {
        Span<byte> bytes = stackalloc byte[FileBytes];
        cluster.Write(bytes);
        history.Write(bytes[ClusterUuid.SizeBytes..]);
        try
        {
            DurableFile.Replace(_path, bytes);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // After a restart the node learns it again from the first peer that it reaches.
        }
    }
}
