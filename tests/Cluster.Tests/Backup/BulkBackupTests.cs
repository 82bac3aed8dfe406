using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Testing;
using static Quicksilver.Cluster.Tests.Backup.BackedUpHub;

namespace Quicksilver.Cluster.Tests.Backup;

/// <summary>
/// Goal: wherever the files of a backup begin and end, every revision restores to a whole list. Method: a real store gets three lists by
/// bulk transactions, one revision each second, and the restored rows are compared with the list that was committed by then.
/// </summary>
public sealed class BulkBackupTests : IDisposable
{
    /// <summary>The revision before the first part. Each list takes two parts and a commit.</summary>
    private const int Start = 2, Steps = 3;

    private static readonly string[] s_lists = ["", "a=1 b=1 c=1", "a=2 c=2", "a=3 b=3"];

    private readonly BackedUpHub _hub = new();
    private readonly BulkUpload[] _uploads;

    public BulkBackupTests()
    {
        Hub.RaiseTo(FeatureLevels.BulkTransactions);
        Apply(() => Hub.Commands.Create(ShardTable.Keyspace.Value));
        _uploads =
        [
            new(Hub, [Mutation.Put("a", "1"), Mutation.Put("b", "1")], [Mutation.Put("c", "1")]),
            new(Hub, [Mutation.Put("a", "2"), Mutation.Delete("b")], [Mutation.Put("c", "2", timeToLive: TimeSpan.FromHours(1))]),
            new(Hub, [Mutation.Put("a", "3")], [Mutation.Put("b", "3"), Mutation.Delete("c")]),
        ];
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private HubStore Hub => _hub.Hub;

    private long Revision => Hub.Store.Progress.Position.Revision.Value;

    private static long CommitOf(int list) => Start + (list * Steps);

    private static string ListAt(long revision) => s_lists[(revision - Start) / Steps];

    private static string ListIn(NodeStore store)
    {
        using var view = store.AcquireView();
        return string.Join(' ', "abc".Select(key =>
        {
            using var row = view.Get(HubStore.Flags, [(byte)key]);
            return row.Found ? $"{key}={Encoding.UTF8.GetString(row.Row.Value)}" : null;
        }).OfType<string>());
    }

    private void Apply(Func<ReadOnlyMemory<byte>> command)
    {
        Hub.Commands.IssuedAt = Hub.Now = new(TimeOf(Revision + 1).ToUnixTimeMilliseconds());
        Assert.Equal(CommitKind.Committed, Hub.ApplyOne(command()).Kind);
    }

    private ReadOnlyMemory<byte> CommandAfter(long revision)
    {
        var (list, step) = Math.DivRem((int)revision - Start, Steps);
        return step == Steps - 1 ? _uploads[list].Commit() : _uploads[list].Part(step);
    }

    private async Task BackUpAsync(long revision, bool full = false)
    {
        while (Revision < revision)
        {
            Apply(() => CommandAfter(Revision));
        }

        await _hub.BackUpAsync(_hub.Node, full);
    }

    /// <summary>The state is taken before the first part, between the parts, before the commit and after it.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Each_revision_after_the_only_state_restores_to_a_whole_list(int steps)
    {
        var state = CommitOf(1) + steps;
        await BackUpAsync(Start);
        await BackUpAsync(state, full: true);
        await BackUpAsync(CommitOf(2) + 1);
        await BackUpAsync(CommitOf(3));
        BackupRetention.Prune(new BackupDirectory(_hub.Backup), TimeSpan.FromSeconds(1), TimeOf(100), TimeCorrections.None, Stop);

        Assert.Equal([StateOf(state)], _hub.Files.Split(' ').Where(name => name.StartsWith("state-", StringComparison.Ordinal)));
        Assert.Empty(_hub.Unusable());
        for (var at = state; at <= Revision; at++)
        {
            Assert.Equal(at, _hub.Restored(TimeOf(at)));
            _hub.Install(new(at), onDone: store => Assert.Equal(ListAt(at), ListIn(store)));
        }

        Assert.Equal(Hub.Hashes().State, _hub.Install(new(Revision)).State);
    }

    [Fact]
    public async Task An_upload_goes_on_at_a_hub_that_was_restored_in_the_middle_of_it()
    {
        await BackUpAsync(Start);
        await BackUpAsync(CommitOf(1) + 1);
        Hub.Commands.IssuedAt = Hub.Now = Hub.Now.Add(TimeSpan.FromMinutes(1));

        _hub.Install(new(Revision), onDone: store =>
        {
            var applier = new EntryApplier(store, OperationWindow.Default);
            CommitKind Send(ReadOnlyMemory<byte> command) =>
                applier.Apply(store.Progress.AppliedIndex.Next, Hub.Entry(store.Progress, [command]))!.Outcomes[0].Kind;

            // The second part came after the backup, and is lost.
            Assert.Equal((CommitKind.UploadAgain, s_lists[1]), (Send(_uploads[1].Commit()), ListIn(store)));
            Assert.Equal((CommitKind.Committed, CommitKind.Committed), (Send(_uploads[1].Part(1)), Send(_uploads[1].Commit())));
            Assert.Equal(s_lists[2], ListIn(store));
        });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_restore_into_an_upload_finds_the_kept_changes_behind_its_commit(bool isCopy)
    {
        await BackUpAsync(Start);
        await BackUpAsync(CommitOf(2));
        Apply(() => Hub.Commands.Put(new(2), "eu", "layout"));
        await _hub.BackUpAsync(_hub.Node);

        using var data = new TempDirectory();
        var access = new RestoredAccess { IsCopy = isCopy };
        BackupReader.PrepareRestore(new BackupDirectory(_hub.Backup), data.Sub("hub"), new(CommitOf(1) + 1), null, Stop, access);

        Assert.Empty(access.Problems);
        Assert.Equal(Revision, access.End!.Position.Revision.Value);
        Assert.Equal(isCopy ? [] : [new PolicyChange("eu", "layout")], access.Layouts);
    }

    [Fact]
    public async Task A_restore_writes_each_large_list_before_it_reads_the_next_one()
    {
        await BackUpAsync(Start);
        List<long> commits = [];
        foreach (var letter in "xyz")
        {
            Mutation[][] parts = [.. "abcdef".Select(key => new[] { Mutation.Put($"{key}", new string(letter, 200_000)) })];
            commits.Add(new BulkUpload(Hub, parts).Run().Revision.Value);
        }

        await _hub.BackUpAsync(_hub.Node);
        HashSet<long> written = [];
        var restored = _hub.Install(new(Revision), onPart: store => written.Add(store.Progress.Position.Revision.Value));

        Assert.Superset(commits.ToHashSet(), written);
        Assert.Equal(Hub.Hashes().State, restored.State);
    }

    public void Dispose() => _hub.Dispose();
}
