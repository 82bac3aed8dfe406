using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;
using static Quicksilver.Cluster.Tests.Backup.BackedUpHub;

namespace Quicksilver.Cluster.Tests.Backup;

/// <summary>
/// Goal: a run adds to a backup what belongs to it and nothing else, however slow the storage is, and after runs that were broken off. Method: the sources of
/// a real store, without a network, and a time that the test moves.
/// </summary>
public sealed class BackupTransferTests : IDisposable
{
    private readonly BackedUpHub _hub = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Nothing_is_written_of_another_cluster_or_of_a_node_that_is_behind()
    {
        await _hub.BackUpAsync(10);
        await _hub.BackUpAsync(20);
        var files = _hub.Files;
        var (other, _, write) = _hub.Form(new(9, 9));
        for (var i = 0; i < 30; i++)
        {
            write();
        }

        // The same cluster, with less.
        var (lagging, _, writeLess) = _hub.Form(new(1, 2));
        writeLess();
        foreach (var full in new[] { true, false })
        {
            var foreign = await Assert.ThrowsAsync<InvalidDataException>(() => _hub.BackUpAsync(other, full));
            Assert.Contains("Use another directory", foreign.Message, StringComparison.Ordinal);
            var behind = await Assert.ThrowsAsync<QuicksilverException>(() => _hub.BackUpAsync(lagging, full));
            Assert.Contains("is at revision 1, and the backup at 20", behind.Message, StringComparison.Ordinal);
            Assert.Equal(files, _hub.Files);
        }
    }

    [Fact]
    public async Task A_node_with_stubs_gives_no_backup_and_the_error_names_another_source()
    {
        using var region = new SnapshotRegion();
        using var owner = new BackupNode(await region.JoinAsync("eu-a", Stop), _hub.Time);
        var refusal = await Assert.ThrowsAsync<QuicksilverException>(() => _hub.BackUpAsync(owner));
        Assert.Contains("only some of the values. Use a gateway of the hub", refusal.Message, StringComparison.Ordinal);
        Assert.Empty(_hub.Files);
    }

    [Fact]
    public async Task The_certificate_of_the_node_itself_is_named_as_the_reason()
    {
        _hub.WriteTo(10);
        Task<BackupRun> BackUpAsync(string name) => _hub.Node.BackUpAsync(new BackupDirectory(_hub.Backup), _hub.Time, full: false, null, Stop, name);
        async Task RefuseAsync() =>
            Assert.Contains("does not accept the certificate", (await Assert.ThrowsAsync<QuicksilverException>(() => BackUpAsync("hub-0"))).Message, StringComparison.Ordinal);

        // For the whole state, and for what has changed since.
        await RefuseAsync();
        await BackUpAsync("backup-1");
        await RefuseAsync();
    }

    [Fact]
    public async Task Changes_go_on_in_the_same_file_when_the_node_has_forgotten_who_pulls()
    {
        await _hub.BackUpAsync(10);
        var pulls = _hub.Node.Pulls;

        // As long as a part takes over a slow line.
        var run = await _hub.BackUpAsync(100, onBytes: _ =>
        {
            _hub.Time.Advance(TimeSpan.FromMinutes(1));
            Assert.Empty(_hub.Node.Children);
        });
        Assert.Equal((Changes(11, 100), new Revision(100)), (Path.GetFileName(run.File), run.Revision));
        Assert.InRange(_hub.Node.Pulls - pulls, 3, 90);
        Assert.Empty(_hub.Unusable());
    }

    [Fact]
    public async Task A_node_that_stops_is_named_and_what_was_whole_before_is_kept()
    {
        await _hub.BackUpAsync(10);
        var files = _hub.Files;
        _hub.Node.Fault = new Orleans.Runtime.OrleansException("The silo is stopping.");
        var stopped = await Assert.ThrowsAsync<QuicksilverException>(() => _hub.BackUpAsync(20));
        Assert.Equal((QuicksilverErrorCode.Unavailable, "hub-0 did not answer: The silo is stopping. What was whole before is kept; run it again."), (stopped.Code, stopped.Message));
        Assert.Equal(files, _hub.Files);
    }

    [Fact]
    public async Task The_node_holds_its_state_however_long_a_part_is_on_its_way()
    {
        _hub.WriteTo(60);
        var time = new PausedTime();
        var place = new SlowPlace(new(_hub.Backup), () =>
        {
            // Both clocks go on together, from one pause of the tool to the next: 25 questions are more than the 2 minutes that a node waits.
            var enough = _hub.Node.Blocks + 25;
            return Eventually.TrueAsync(
                () =>
                {
                    var before = time.GetUtcNow();
                    time.EndPause();
                    _hub.Time.Advance(time.GetUtcNow() - before);
                    return _hub.Node.Blocks >= enough;
                },
                "questions while a part is sent", Stop);
        });
        var run = await _hub.Node.BackUpAsync(place, time, full: false, onBytes: null, Stop);
        Assert.Equal(StateOf(60), Path.GetFileName(run.File));
        Assert.Empty(_hub.Unusable());
    }

    [Theory]
    [InlineData(25, true)]
    [InlineData(100, false)]
    public async Task A_run_waits_for_the_place_of_a_killed_one_but_not_for_good(int refusals, bool succeeds)
    {
        var time = new PausedTime();
        _hub.Node.BusyTimes = refusals;
        var run = _hub.Node.BackUpAsync(new BackupDirectory(_hub.Backup), time, full: false, onBytes: null, Stop);
        await Eventually.TrueAsync(
            () =>
            {
                time.EndPause(time.GetUtcNow().AddSeconds(6));
                return run.IsCompleted;
            },
            "the end of the backup", Stop);
        Assert.Equal(succeeds, await Record.ExceptionAsync(() => run) is null);
    }

    [Fact]
    public async Task The_changes_are_saved_although_the_node_has_no_room_for_another_snapshot()
    {
        await _hub.BackUpAsync(10);
        foreach (var child in new[] { "eu-0", "us-0" })
        {
            await _hub.Node.Open(new OpenSnapshotRequest(NodeId.Parse(child), RegionName.Parse("eu"), default));
        }

        var failure = await Assert.ThrowsAsync<QuicksilverException>(() => _hub.BackUpAsync(20, full: true));
        Assert.StartsWith("The changes up to revision 20 are saved, but the full backup failed. hub-0 has", failure.Message, StringComparison.Ordinal);
        Assert.Equal(($"{Changes(11, 20)} {StateOf(10)}", 20), (_hub.Files, _hub.Restored()));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_state_is_resumed_after_a_restart_of_the_node_if_it_has_a_checkpoint(bool isDurable)
    {
        _hub.WriteTo(60);
        var state = _hub.Hub.Hashes().State;
        using var node = new BackupNode(_hub.Hub.Store, _hub.Time, isDurable) { RestartsAtBlock = 1 };
        var time = new PausedTime();
        var run = node.BackUpAsync(new BackupDirectory(_hub.Backup), time, full: false, _ => _hub.WriteTo(70), Stop);
        await Eventually.TrueAsync(
            () =>
            {
                time.EndPause(time.GetUtcNow().AddSeconds(2));
                return run.IsCompleted;
            },
            "the end of the backup", Stop);
        if (isDurable)
        {
            Assert.Equal((new Revision(60), state), ((await run).Revision, _hub.Install(new(60)).State));
        }
        else
        {
            await Assert.ThrowsAsync<QuicksilverException>(() => run);
            Assert.Empty(_hub.Files);
        }
    }

    [Fact]
    public async Task A_new_cluster_is_backed_up_before_its_first_change_and_restored()
    {
        var (node, store, write) = _hub.Form(new(9, 9));
        Assert.Equal(Revision.None, (await _hub.BackUpAsync(node)).Revision);
        Assert.Null((await _hub.BackUpAsync(node)).File);
        Assert.Empty(_hub.Unusable());
        Assert.Equal((0, 0), (_hub.Restored(), _hub.Restored(at: 0)));
        Assert.Equal(Revision.None, _hub.Install(Revision.None).Position.Revision);

        write();
        write();
        await _hub.BackUpAsync(node);
        Assert.Equal($"{Changes(1, 2)} {StateOf(0)}", _hub.Files);
        Assert.Empty(_hub.Unusable());
        Assert.Equal(2, _hub.Restored());
        using var view = store.AcquireView();
        Assert.Equal(Storage.StateHash.Compute(view, view, new(2), Stop).State, _hub.Install(new(2)).State);
    }

    [Fact]
    public async Task No_revision_is_missing_after_a_full_backup_that_was_broken_off()
    {
        await _hub.BackUpAsync(10);
        await _hub.BackUpAsync(20, full: true);

        // As if it had ended between its two files.
        File.Delete(Path.Combine(_hub.Backup, Changes(11, 20)));
        await _hub.BackUpAsync(30);
        Assert.Equal($"{Changes(11, 30)} {StateOf(10)} {StateOf(20)}", _hub.Files);
        Assert.Equal(15, _hub.Restored(TimeOf(15)));
    }

    [Fact]
    public async Task What_killed_runs_left_is_deleted_after_a_day_and_nothing_else()
    {
        await _hub.BackUpAsync(10);
        string Leave(string name, TimeSpan age)
        {
            File.WriteAllText(Path.Combine(_hub.Backup, name), "");
            File.SetLastWriteTimeUtc(Path.Combine(_hub.Backup, name), (_hub.Time.GetUtcNow() - age).UtcDateTime);
            return name;
        }

        Leave("abcdefgh.ijk.partial", TimeSpan.FromHours(25));
        var kept = new[] { Leave("bcdefghi.jkl.partial", TimeSpan.FromHours(23)), Leave("own.partial", TimeSpan.FromDays(99)) };
        await _hub.BackUpAsync(20);
        Assert.Equal($"{kept[0]} {Changes(11, 20)} {kept[1]} {StateOf(10)}", _hub.Files);
    }

    [Fact]
    public async Task Node_knows_the_age_of_the_last_completed_backup_also_after_a_restart()
    {
        Assert.Null(_hub.Node.BackupAge);
        await _hub.BackUpAsync(10);
        _hub.Time.Advance(TimeSpan.FromHours(1));
        _hub.Node.Fault = new Orleans.Runtime.OrleansException("The silo is stopping.");
        await Assert.ThrowsAsync<QuicksilverException>(() => _hub.BackUpAsync(20));
        Assert.InRange(_hub.Node.BackupAge!.Value, TimeSpan.FromMinutes(60), TimeSpan.FromMinutes(61));

        // A run that finds no changes counts too.
        _hub.Node.Fault = null;
        await _hub.BackUpAsync(20);
        _hub.Time.Advance(TimeSpan.FromHours(5));
        Assert.Null((await _hub.BackUpAsync(20)).File);
        Assert.InRange(_hub.Node.BackupAge!.Value, TimeSpan.Zero, TimeSpan.FromMinutes(1));
    }

    /// <summary>Each flush takes as long as a test says.</summary>
    private sealed class SlowPlace(BackupDirectory directory, Func<Task> flush) : IBackupPlace
    {
        private sealed class SlowStream(Func<Task> flush) : MemoryStream
        {
            public override Task FlushAsync(CancellationToken cancellationToken) => flush();
        }

        public string Name => directory.Name;

        public string NameOf(string file) => directory.NameOf(file);

        public void Prepare(DateTimeOffset now) => directory.Prepare(now);

        public IReadOnlyList<BackupFile> List(CancellationToken cancellation) => directory.List(cancellation);

        public Stream Open(BackupFile file, CancellationToken cancellation) => directory.Open(file, cancellation);

        public IReadOnlyList<string> Folders(CancellationToken cancellation) => directory.Folders(cancellation);

        public IBackupPlace Below(string folder) => directory.Below(folder);

        public void Delete(BackupFile file, CancellationToken cancellation) => directory.Delete(file, cancellation);

        public async Task<IUpload> UploadAsync(string file, UploadMark? from, CancellationToken cancellation) =>
            new SlowUpload(await directory.UploadAsync(file, from, cancellation), new(flush));

        private sealed class SlowUpload(IUpload real, SlowStream slow) : IUpload
        {
            public Stream Content => slow;

            public long StoredBytes => 0;

            public UploadMark Mark() => real.Mark();

            public Task CompleteAsync()
            {
                slow.WriteTo(real.Content);
                return real.CompleteAsync();
            }

            public Task DiscardAsync() => real.DiscardAsync();

            public ValueTask DisposeAsync() => real.DisposeAsync();
        }
    }

    public void Dispose() => _hub.Dispose();
}
