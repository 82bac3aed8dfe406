using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Cluster.Tests.Backup;

/// <summary>The store of a hub with a write each second, and a directory with its backup.</summary>
internal sealed class BackedUpHub : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly HubStore _hub;
    private readonly List<IDisposable> _others = [];
    private int _restores;

    public BackedUpHub()
    {
        _hub = new(_directory.Sub("hub"));
        Node = new(_hub.Store, Time);
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public FakeTimeProvider Time { get; } = new(TimeOf(0));

    public BackupNode Node { get; }

    public HubStore Hub => _hub;

    public string Backup => _directory.Sub("backup");

    /// <summary>Names of all files in the backup, in their order.</summary>
    public string Files => string.Join(' ', Directory.GetFiles(Backup).Select(path => Path.GetFileName(path)).Order(StringComparer.Ordinal));

    /// <summary>When a revision from 2 on was written.</summary>
    public static DateTimeOffset TimeOf(long revision) => DateTimeOffset.FromUnixTimeMilliseconds(1_700_000_000_000 + (revision * 1_000));

    public static string StateOf(long revision) => BackupFile.StateName(new(revision));

    public static string Changes(long first, long last) => BackupFile.ChangesName(new(first), new(last));

    public void WriteTo(long revision)
    {
        while (_hub.Store.Progress.Position.Revision.Next.Value is var next && next <= revision)
        {
            _hub.Commands.IssuedAt = _hub.Now = new(TimeOf(next).ToUnixTimeMilliseconds());
            _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, $"k{next % 50}", $"{next}"));
        }
    }

    public Task<BackupRun> BackUpAsync(long revision, bool full = false, Action<long>? onBytes = null)
    {
        WriteTo(revision);
        return BackUpAsync(Node, full, onBytes);
    }

    /// <summary>Takes the backup of some node.</summary>
    public Task<BackupRun> BackUpAsync(BackupNode node, bool full = false, Action<long>? onBytes = null) =>
        node.BackUpAsync(new BackupDirectory(Backup), Time, full, onBytes, Stop);

    /// <summary>The revision that a restore would give.</summary>
    public long Restored(DateTimeOffset? time = null, long? at = null) =>
        BackupReader.PrepareRestore(Backup, _directory.Sub($"restore-{++_restores}"), at is { } revision ? new(revision) : null, time, Stop).Revision.Value;

    /// <summary>Names of the files that cannot be used.</summary>
    public string[] Unusable() => [.. BackupReader.Check(Backup, Stop).Where(file => file.Problem is not null).Select(file => file.Name)];

    /// <summary>The hub of a cluster that was just formed, and what writes to it: each call is a revision.</summary>
    public (BackupNode Node, NodeStore Store, Action Write) Form(ClusterUuid cluster)
    {
        var store = new ReplicaStore(_directory.Sub($"other-{_others.Count}"), "hub-0");
        var applier = new EntryApplier(store.Store, OperationWindow.Default);
        void Apply(ReadOnlyMemory<byte> command) => applier.Apply(store.Store.Progress.AppliedIndex.Next, _hub.Entry(store.Store.Progress, [command]));

        var form = new ByteWriter();
        CommandWriter.WriteFormCluster(form, default, cluster, new(3, 4));
        Apply(form.ToArray());
        var node = new BackupNode(store.Store, Time);
        _others.AddRange([node, store]);
        return (node, store.Store, () => Apply(_hub.Commands.Create($"keyspace-{store.Store.Progress.Position.Revision}")));
    }

    /// <summary>What a node makes of the backup: its state, and the position.</summary>
    /// <param name="onPart">Gets the store after each part of a file of changes.</param>
    /// <param name="onDone">Gets the restored store.</param>
    public (ChainHash State, LogPosition Position) Install(Revision at, Action<NodeStore>? onPart = null, Action<NodeStore>? onDone = null)
    {
        using var store = new ReplicaStore(_directory.Sub($"installed-{++_restores}"), "hub-0");
        BackupInstaller? installer = null;
        foreach (var file in BackupFile.Select(BackupFile.List(Backup), at)!)
        {
            using var stream = File.OpenRead(Path.Combine(Backup, file.Name));
            BackupStream.ReadStart(stream);
            foreach (var part in BackupStream.ReadParts(stream))
            {
                if (installer is null)
                {
                    installer = new(store.Store, part.Span);
                }
                else if (file.IsState)
                {
                    installer.AddState(part.Span);
                }
                else
                {
                    installer.AddChanges(part.Span, at);
                    onPart?.Invoke(store.Store);
                }
            }
        }

        using (installer)
        {
            installer!.Complete(new(5, 6), EntryApplier.SupportedFeatureLevel);
        }

        onDone?.Invoke(store.Store);
        return (store.Hashes().State, store.Store.Progress.Position);
    }

    public void Dispose()
    {
        Node.Dispose();
        _others.ForEach(other => other.Dispose());
        _hub.Dispose();
        _directory.Dispose();
    }
}
