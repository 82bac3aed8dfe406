using static Quicksilver.Cluster.Tests.Backup.BackedUpHub;

namespace Quicksilver.Cluster.Tests.Backup;

/// <summary>Goal: a backup stays bounded, and every time that is to be kept can be restored. Method: backups of a real store with one revision each second.</summary>
public sealed class BackupRetentionTests : IDisposable
{
    private readonly BackedUpHub _hub = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private BackupDirectory Place => new(_hub.Backup);

    private int Prune(int keepSeconds, long now) =>
        BackupRetention.Prune(Place, TimeSpan.FromSeconds(keepSeconds), TimeOf(now), Core.TimeCorrections.None, Stop);

    private bool IsFullDue(long now) =>
        BackupRetention.IsFullDue(Place, TimeSpan.FromSeconds(20), TimeOf(now), Core.TimeCorrections.None, Stop);

    [Fact]
    public async Task Scheduled_runs_keep_every_time_of_the_period_and_few_files()
    {
        await _hub.BackUpAsync(10);
        Assert.False(IsFullDue(1_000));
        for (var now = 20; now <= 100; now += 10)
        {
            await _hub.BackUpAsync(now, IsFullDue(now));
            Prune(25, now);
            var oldest = Math.Max(10, now - 25);
            Assert.Equal((oldest, now), (_hub.Restored(TimeOf(oldest)), _hub.Restored()));
            Assert.Empty(_hub.Unusable());
        }

        Assert.Equal($"{Changes(71, 80)} {Changes(81, 90)} {Changes(91, 100)} {StateOf(70)} {StateOf(90)}", _hub.Files);

        // However long no run succeeds, the newest revision stays.
        Assert.Equal(3, Prune(25, 1_000_000));
        Assert.Equal(100, _hub.Restored());
    }

    [Fact]
    public async Task A_full_volume_gets_room_from_the_files_that_have_expired()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux has a device that is always full.");
        await _hub.BackUpAsync(10);
        await _hub.BackUpAsync(20, full: true);
        async Task<BackupRun> WriteAsync()
        {
            if (File.Exists(Place.NameOf(StateOf(10))))
            {
                await File.WriteAllTextAsync("/dev/full", "a third state", Stop);
            }

            return await _hub.BackUpAsync(30, full: true);
        }

        await Assert.ThrowsAsync<IOException>(() => BackupRoom.WriteAsync(WriteAsync, () => Prune(1_000, 30)));
        await BackupRoom.WriteAsync(WriteAsync, () => Prune(5, 30));
        Assert.Equal((20, 30), (_hub.Restored(TimeOf(20)), _hub.Restored()));
    }

    [Fact]
    public async Task Nothing_is_deleted_if_the_state_that_would_remain_is_corrupted()
    {
        await _hub.BackUpAsync(10);
        await _hub.BackUpAsync(20, full: true);
        var (files, bytes) = (_hub.Files, File.ReadAllBytes(Place.NameOf(StateOf(20))));
        bytes[^200] ^= 1;
        File.WriteAllBytes(Place.NameOf(StateOf(20)), bytes);
        Assert.Contains(StateOf(20), Assert.Throws<InvalidDataException>(() => Prune(0, 100)).Message, StringComparison.Ordinal);
        Assert.Equal(files, _hub.Files);
    }

    [Fact]
    public async Task Backup_from_before_a_restore_is_kept_until_the_restore_is_too_old()
    {
        await _hub.BackUpAsync(10);
        var end = BackupEnds.Find(Place, Place.List(Stop), Stop)[^1];
        var restored = end.Position.History.Restored(TimeOf(100), 1);
        Assert.Null(BackupHistories.Successor(Place, end, new(9, 9), restored));
        Assert.Null(BackupHistories.Successor(Place, end, end.Cluster, end.Position.History));

        // A folder counts once it has a file.
        var successor = BackupHistories.Successor(Place, end, end.Cluster, restored)!;
        successor.Prepare(TimeOf(100));
        Assert.Equal((0, 10), (Prune(0, 1_000), _hub.Restored()));
        _hub.WriteTo(20);
        await _hub.Node.BackUpAsync(successor, _hub.Time, full: false, onBytes: null, Stop);
        Assert.Equal((0, 1, 20), (Prune(50, 149), Prune(50, 150), _hub.Restored()));
    }

    [Fact]
    public async Task Backup_that_continued_after_a_trial_restore_is_kept_until_its_last_change_is_too_old()
    {
        await _hub.BackUpAsync(100);
        var end = BackupEnds.Find(Place, Place.List(Stop), Stop)[^1];
        await _hub.Node.BackUpAsync(BackupHistories.Successor(Place, end, end.Cluster, end.Position.History.Restored(TimeOf(10), 1))!, _hub.Time, full: false, onBytes: null, Stop);
        Assert.Equal((0, 1), (Prune(50, 149), Prune(50, 150)));
    }

    [Fact]
    public async Task Files_that_no_run_wrote_for_this_cluster_are_not_deleted_and_replace_nothing()
    {
        var (other, _, write) = _hub.Form(new(9, 9));
        var apart = new BackupDirectory(Path.Combine(_hub.Backup, "..", "apart"));
        for (var revision = 1; revision <= 25; revision++)
        {
            write();
            if (revision is 5 or 25)
            {
                await other.BackUpAsync(apart, _hub.Time, full: true, onBytes: null, Stop);
            }
        }

        await _hub.BackUpAsync(10);
        await _hub.BackUpAsync(20, full: true);
        await _hub.BackUpAsync(30);
        var files = _hub.Files;
        File.Copy(apart.NameOf(StateOf(25)), Place.NameOf(StateOf(25)));
        Assert.Contains(StateOf(25), Assert.Throws<InvalidDataException>(() => Prune(0, 1_000)).Message, StringComparison.Ordinal);
        File.Delete(Place.NameOf(StateOf(25)));
        Assert.Equal(files, _hub.Files);

        File.Copy(apart.NameOf(StateOf(5)), Place.NameOf(StateOf(5)));
        File.Copy(Place.NameOf(StateOf(10)), Place.NameOf("state-10"));
        File.WriteAllText(Place.NameOf(Changes(1, 2)), "notes");
        Assert.Equal(2, Prune(0, 1_000));
        Assert.Equal($"{Changes(1, 2)} {Changes(21, 30)} {StateOf(5)} {StateOf(20)} state-10", _hub.Files);
    }

    public void Dispose() => _hub.Dispose();
}
