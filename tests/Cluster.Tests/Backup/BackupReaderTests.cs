using Quicksilver.Core;
using Quicksilver.Model;
using static Quicksilver.Cluster.Tests.Backup.BackedUpHub;

namespace Quicksilver.Cluster.Tests.Backup;

/// <summary>
/// Goal: a restore gives what there was at the time that was asked for, or says why it cannot, and a check finds what cannot be restored. Method: backups of a
/// real store, with files that are missing, damaged or of another cluster.
/// </summary>
public sealed class BackupReaderTests : IDisposable
{
    private readonly BackedUpHub _hub = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string Data => Path.GetFullPath("../data", _hub.Backup);

    private long Restored(IBackupPlace place, DateTimeOffset? time = null) => BackupReader.PrepareRestore(place, Data, at: null, time, Stop).Revision.Value;

    private string Refusal(DateTimeOffset? time = null, long? at = null) => Assert.Throws<InvalidDataException>(() => _hub.Restored(time, at)).Message;

    private void Damage(string file)
    {
        var path = Path.Combine(_hub.Backup, file);
        var bytes = File.ReadAllBytes(path);
        bytes[20] ^= 1;
        File.WriteAllBytes(path, bytes);
    }

    [Fact]
    public async Task A_time_before_and_after_a_full_backup_gives_the_last_revision_that_there_was()
    {
        await _hub.BackUpAsync(10);
        await _hub.BackUpAsync(20, full: true);
        await _hub.BackUpAsync(30);
        Assert.Equal($"{Changes(11, 20)} {Changes(21, 30)} {StateOf(10)} {StateOf(20)}", _hub.Files);
        foreach (var revision in new[] { 10, 15, 19, 20, 21, 30 })
        {
            Assert.Equal(revision, _hub.Restored(TimeOf(revision)));
            Assert.Equal(revision, _hub.Restored(TimeOf(revision).AddMilliseconds(999)));
        }

        Assert.Equal(30, _hub.Restored(TimeOf(1_000)));
        Assert.Contains("begins at revision 10", Refusal(TimeOf(9)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_time_in_a_gap_is_refused_with_the_revisions_around_it()
    {
        await _hub.BackUpAsync(10);
        await _hub.BackUpAsync(20);
        await _hub.BackUpAsync(30, full: true);
        await _hub.BackUpAsync(40);
        File.Delete(Path.Combine(_hub.Backup, Changes(21, 30)));
        Assert.Contains("lacks revisions 21 to 29", Refusal(TimeOf(25)), StringComparison.Ordinal);
        Assert.Equal((15, 30, 35), (_hub.Restored(TimeOf(15)), _hub.Restored(TimeOf(30)), _hub.Restored(TimeOf(35))));
        Assert.Empty(_hub.Unusable());
    }

    [Fact]
    public async Task A_damaged_file_is_named_where_it_is_needed_and_else_in_nobodys_way()
    {
        foreach (var revision in new[] { 10, 20, 30, 40, 50 })
        {
            await _hub.BackUpAsync(revision);
        }

        Damage(Changes(21, 30));
        Assert.Equal(15, _hub.Restored(TimeOf(15)));
        Assert.Equal(20, _hub.Restored(at: 20));
        Assert.Contains($"{Changes(21, 30)}' is damaged", Refusal(TimeOf(25)), StringComparison.Ordinal);
        Assert.Contains($"{Changes(21, 30)}' is damaged", Refusal(at: 40), StringComparison.Ordinal);
        Assert.Equal([Changes(21, 30), Changes(31, 40), Changes(41, 50)], _hub.Unusable());
        Assert.Contains("begins at revision 10", Refusal(TimeOf(5)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Changes_without_a_state_before_them_cannot_be_used()
    {
        await _hub.BackUpAsync(10);
        await _hub.BackUpAsync(20);
        await _hub.BackUpAsync(30);
        Assert.Empty(_hub.Unusable());
        Damage(StateOf(10));
        Assert.Equal([StateOf(10), Changes(11, 20), Changes(21, 30)], _hub.Unusable());
        File.Delete(Path.Combine(_hub.Backup, StateOf(10)));
        Assert.Equal([Changes(11, 20), Changes(21, 30)], _hub.Unusable());
        Assert.Contains("has only changes", Refusal(), StringComparison.Ordinal);

        // With a new state, only what is before it is lost.
        await _hub.BackUpAsync(40, full: true);
        Assert.Equal([Changes(11, 20), Changes(21, 30)], _hub.Unusable());
        Assert.Equal(40, _hub.Restored());
    }

    [Fact]
    public async Task A_state_of_another_cluster_is_found_and_nothing_is_restored_beside_it()
    {
        await _hub.BackUpAsync(10);
        await _hub.BackUpAsync(20);
        var (other, _, write) = _hub.Form(new(9, 9));
        for (var i = 0; i < 30; i++)
        {
            write();
        }

        var apart = Path.Combine(_hub.Backup, "..", "apart");
        var state = await other.BackUpAsync(new BackupDirectory(apart), _hub.Time, full: false, onBytes: null, TestContext.Current.CancellationToken);
        File.Copy(state.File!, Path.Combine(_hub.Backup, StateOf(30)));
        Assert.Equal([StateOf(30)], _hub.Unusable());
        foreach (var at in new long?[] { null, 30, 15 })
        {
            var refusal = Refusal(at: at);
            Assert.Contains(StateOf(30), refusal, StringComparison.Ordinal);
            Assert.Contains(StateOf(10), refusal, StringComparison.Ordinal);
        }

        // Nor does a run go on after it.
        await Assert.ThrowsAsync<InvalidDataException>(() => _hub.BackUpAsync(40));
        File.Delete(Path.Combine(_hub.Backup, StateOf(30)));
        Assert.Equal(20, _hub.Restored());
    }

    [Fact]
    public async Task Changes_of_another_log_that_continue_the_state_by_their_name_are_not_restored()
    {
        await _hub.BackUpAsync(10);
        var (other, _, write) = _hub.Form(new(9, 9));
        var apart = new BackupDirectory(Path.Combine(_hub.Backup, "..", "apart"));
        for (var revision = 1; revision <= 20; revision++)
        {
            write();
            if (revision % 10 == 0)
            {
                await other.BackUpAsync(apart, _hub.Time, full: false, onBytes: null, Stop);
            }
        }

        File.Copy(apart.NameOf(Changes(11, 20)), Path.Combine(_hub.Backup, Changes(11, 20)));
        var refused = Assert.Throws<InvalidDataException>(() => Restored(new BackupDirectory(_hub.Backup)));
        Assert.Contains($"{Changes(11, 20)}' does not go with '{StateOf(10)}'", refused.Message, StringComparison.Ordinal);
        Assert.False(File.Exists(Path.Combine(Data, BackupReader.RestoreDirectory, BackupReader.PlanFile)));
        Assert.Equal([Changes(11, 20)], _hub.Unusable());
        Assert.Equal(10, _hub.Restored(at: 10));

        // What that run has left has the names of the other backup's files, and is not taken for them.
        Assert.Equal(20, Restored(apart));
        Assert.Equal(File.ReadAllBytes(apart.NameOf(StateOf(10))), File.ReadAllBytes(Path.Combine(Data, BackupReader.RestoreDirectory, StateOf(10))));
    }

    [Fact]
    public async Task Interrupted_restore_resumes_and_replaces_a_corrupted_copy()
    {
        await _hub.BackUpAsync(10);
        await _hub.BackUpAsync(500);
        var (source, copy) = (Path.Combine(_hub.Backup, Changes(11, 500)), Path.Combine(Data, BackupReader.RestoreDirectory, Changes(11, 500)));
        var bytes = File.ReadAllBytes(source);
        var place = new WatchedPlace(_hub.Backup);
        Assert.Equal(10, Restored(place, TimeOf(10)));
        (place.ReadBytes, place.MaxBytes) = (0, bytes.Length * 9 / 10);
        Assert.Throws<IOException>(() => Restored(place));
        Assert.False(File.Exists(Path.Combine(Data, BackupReader.RestoreDirectory, BackupReader.PlanFile)));

        (place.ReadBytes, place.MaxBytes) = (0, long.MaxValue);
        Assert.Equal(500, Restored(place));
        Assert.InRange(place.ReadBytes, 1, bytes.Length / 2);
        Assert.Equal(bytes, File.ReadAllBytes(copy));

        File.WriteAllBytes(copy, [.. bytes[..10_000], .. new byte[1_000]]);
        Assert.Equal(500, Restored(place));
        Assert.Equal(bytes, File.ReadAllBytes(copy));
    }

    [Fact]
    public async Task Archived_files_block_only_a_restore_that_needs_them()
    {
        foreach (var revision in new[] { 10, 20, 30, 40 })
        {
            await _hub.BackUpAsync(revision, full: true);
        }

        await _hub.BackUpAsync(50);
        var place = new WatchedPlace(_hub.Backup);
        string[] needed = [StateOf(40), Changes(41, 50)];
        place.Archived.UnionWith(_hub.Files.Split(' ').Except(needed));
        Assert.Equal((50, 45), (Restored(place), Restored(place, TimeOf(45))));

        // The first state and the neighbour are compared with it if they can be read.
        Assert.Equal(["expected-nodes", StateOf(10), StateOf(30)], place.Opened.Except(needed).Order());
        Assert.Contains("archive tier", Assert.Throws<InvalidDataException>(() => Restored(place, TimeOf(25))).Message, StringComparison.Ordinal);
        Assert.Equal(needed, BackupReader.Check(place, Stop).Where(file => file.Problem is null).Select(file => file.Name));
        place.Archived.ExceptWith([StateOf(20), Changes(21, 30)]);
        Assert.Equal(25, Restored(place, TimeOf(25)));

        // A run continues after a state although the last changes are archived.
        await _hub.BackUpAsync(50, full: true);
        place.Archived.Add(Changes(41, 50));
        Assert.Equal(new Revision(50), BackupEnds.Find(place, place.List(Stop), Stop)[^1].Position.Revision);

        // Later files are read for their revocations only.
        place.Archived.Add(StateOf(50));
        var access = new RestoredAccess();
        Assert.Equal(25, BackupReader.PrepareRestore(place, Data, new Revision(25), time: null, Stop, access).Revision.Value);
        Assert.Contains("archive tier", access.Problems[0], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Restore_ignores_lost_and_found_and_names_other_entries()
    {
        await _hub.BackUpAsync(10);
        Directory.CreateDirectory(Path.Combine(Data, "lost+found"));
        Assert.Equal(10, Restored(new BackupDirectory(_hub.Backup)));
        Directory.CreateDirectory(Path.Combine(Data, "db"));
        Assert.Contains("it has db.", Assert.Throws<InvalidDataException>(() => Restored(new BackupDirectory(_hub.Backup))).Message, StringComparison.Ordinal);
    }

    [Fact]
    [System.Runtime.Versioning.UnsupportedOSPlatform("windows")]
    public async Task Only_the_owner_can_read_a_backup_and_its_copy()
    {
        await _hub.BackUpAsync(10);
        Restored(new BackupDirectory(_hub.Backup));
        const UnixFileMode ReadWrite = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        foreach (var directory in new[] { _hub.Backup, Path.Combine(Data, BackupReader.RestoreDirectory) })
        {
            Assert.Equal((ReadWrite | UnixFileMode.UserExecute, ReadWrite), (File.GetUnixFileMode(directory), File.GetUnixFileMode(Path.Combine(directory, StateOf(10)))));
        }
    }

    public void Dispose() => _hub.Dispose();
}
