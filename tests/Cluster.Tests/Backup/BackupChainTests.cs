using CsCheck;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;
using static Quicksilver.Cluster.Tests.Backup.BackedUpHub;

namespace Quicksilver.Cluster.Tests.Backup;

/// <summary>
/// Goal: after a run that succeeds, the backup can be restored to the revision that the run names. Method: runs on a real store between
/// which files are lost or cut short; a store is built from the backup, and its hash is compared.
/// </summary>
public sealed class BackupChainTests : IDisposable
{
    private readonly BackedUpHub _hub = new();

    private enum Event
    {
        Write,
        Backup,
        FullBackup,
        KilledBackup,
        BackupToFullVolume,
        Prune,
        DeleteFile,
        ShortenFile,
        TruncateLog,
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(0, false, "It has no state.")]
    [InlineData(1, false, "The changes after revision 10 are missing.")]
    [InlineData(0, true, "state-0000000000000010 is corrupted.")]
    [InlineData(1, true, "changes-0000000000000011-0000000000000020 is corrupted.")]
    [InlineData(2, true, "changes-0000000000000021-0000000000000030 is corrupted.")]
    public async Task A_run_repairs_a_backup_whose_file_was_lost_or_cut_short(int file, bool isCut, string defect)
    {
        await BackUpThriceAsync();
        Harm(_hub, file, isCut ? 50 : null);

        var run = await _hub.BackUpAsync(30);

        Assert.StartsWith(defect, run.Repaired, StringComparison.Ordinal);
        Assert.Equal(StateOf(30), Path.GetFileName(run.File));
        AssertRestorable(_hub, run);
        var next = await _hub.BackUpAsync(40);
        Assert.Equal((null, Changes(31, 40)), (next.Repaired, Path.GetFileName(next.File)));
    }

    [Fact]
    public async Task Lost_changes_that_the_node_still_has_can_be_restored_again()
    {
        await BackUpThriceAsync();
        Harm(_hub, 1, bytes: null);
        await _hub.BackUpAsync(40);
        Assert.Equal(15, _hub.Restored(at: 15));
    }

    [Fact]
    public async Task A_run_that_cannot_repair_the_backup_does_not_reset_the_alert()
    {
        await BackUpThriceAsync();
        Harm(_hub, 0, 50);
        _hub.WriteTo(40);
        _hub.Time.Advance(TimeSpan.FromHours(1));

        // The changes fit, and the state does not.
        var volume = new FailingPlace(new(_hub.Backup), name => name.StartsWith("state", StringComparison.Ordinal) ? 0 : long.MaxValue);
        await Assert.ThrowsAsync<IOException>(() => _hub.Node.BackUpAsync(volume, _hub.Time, full: false, null, Stop));

        Assert.Contains(Changes(31, 40), _hub.Files, StringComparison.Ordinal);
        Assert.InRange(_hub.Node.BackupAge!.Value, TimeSpan.FromHours(1), TimeSpan.MaxValue);
    }

    [Fact]
    public async Task Another_cluster_does_not_repair_a_backup()
    {
        await _hub.BackUpAsync(2);
        Harm(_hub, 0, 50);
        var (other, _, write) = _hub.Form(new(9, 9));
        write();
        write();
        await Assert.ThrowsAsync<InvalidDataException>(() => _hub.BackUpAsync(other));
        Assert.Equal(StateOf(2), _hub.Files);
    }

    [Fact]
    public async Task A_run_repairs_a_state_in_a_directory_whose_bytes_have_changed()
    {
        var value = Convert.ToBase64String([.. Enumerable.Range(0, 30_000).Select(i => (byte)HashCode.Combine(i))]);
        _hub.Hub.Apply([.. Enumerable.Range(0, 5).Select(i => _hub.Hub.Commands.Put(HubStore.Flags, $"k{i}", value))]);
        var state = (await _hub.BackUpAsync(_hub.Node)).File!;
        var bytes = await File.ReadAllBytesAsync(state, Stop);
        bytes.AsSpan(bytes.Length / 2, 1_000).Clear();
        await File.WriteAllBytesAsync(state, bytes, Stop);

        var run = await _hub.BackUpAsync(_hub.Node);

        Assert.Contains("is corrupted", run.Repaired, StringComparison.Ordinal);
        AssertRestorable(_hub, run);
    }

    [Fact]
    public async Task The_check_of_blob_storage_reads_only_the_ends_of_large_files()
    {
        var value = Convert.ToBase64String([.. Enumerable.Range(0, 30_000).Select(i => (byte)HashCode.Combine(i))]);
        for (var run = 0; run < 3; run++)
        {
            _hub.Hub.Apply([.. Enumerable.Range(0, 5).Select(i => _hub.Hub.Commands.Put(HubStore.Flags, $"k{i}", value))]);
            await _hub.BackUpAsync(_hub.Node);
        }

        var place = new WatchedPlace(_hub.Backup);
        Assert.Null((await BackupChain.CheckAsync(place, Stop)).Defect);
        Assert.InRange(place.ReadBytes, 1, 2_000);
    }

    [Fact]
    public async Task A_state_is_compressed()
    {
        _hub.Hub.ApplyOne(_hub.Hub.Commands.Put(HubStore.Flags, "text", new string('a', 50_000)));
        var run = await _hub.BackUpAsync(_hub.Node);

        using var file = File.OpenRead(run.File!);
        BackupStream.ReadStart(file);
        Assert.Contains(BackupStream.ReadParts(file).Skip(1), block => BlockCompression.IsCompressed(block.Span));
        AssertRestorable(_hub, run);
    }

    [Fact]
    public Task A_run_that_succeeds_restores_to_the_state_that_it_names_after_any_sequence_of_faults() =>
        Gen.Select(Gen.Enum<Event>(), Gen.Int[0, 3_000]).Array[5, 30].SampleAsync(
            async events =>
            {
                using var hub = new BackedUpHub();
                await hub.BackUpAsync(5);
                foreach (var (what, number) in events.Append((Event.Backup, 0)))
                {
                    await HappenAsync(hub, what, number);
                }
            },
            iter: Soak.Rounds(1) * 60, threads: 6); // Each sample has its own hub, and mostly waits for the disk.

    private static async Task HappenAsync(BackedUpHub hub, Event what, int number)
    {
        var (store, directory) = (hub.Hub.Store, new BackupDirectory(hub.Backup));
        switch (what)
        {
            case Event.Write:
                hub.WriteTo(store.Progress.Position.Revision.Value + 1 + (number % 40));
                break;
            case Event.Backup or Event.FullBackup:
                // Without a fault during the run it must succeed, whatever has happened before.
                AssertRestorable(hub, await hub.BackUpAsync(hub.Node, full: what == Event.FullBackup));
                break;
            case Event.KilledBackup or Event.BackupToFullVolume:
                await BackUpWithFaultAsync(hub, new(directory, _ => number) { IsKilled = what == Event.KilledBackup }, full: number % 2 == 0);
                break;
            case Event.Prune:
                var run = await hub.BackUpAsync(hub.Node);
                BackupRetention.Prune(directory, TimeSpan.Zero, DateTimeOffset.MaxValue, TimeCorrections.None, Stop);
                AssertRestorable(hub, run);
                break;
            case Event.DeleteFile or Event.ShortenFile:
                Harm(hub, number, what == Event.ShortenFile ? 1 + number : null);
                break;
            case Event.TruncateLog:
                Storage.LogTruncator.CutLog(store, store.Progress.Position.Revision, Stop);
                break;
        }
    }

    private static async Task BackUpWithFaultAsync(BackedUpHub hub, FailingPlace place, bool full)
    {
        BackupRun run;
        try
        {
            run = await hub.Node.BackUpAsync(place, hub.Time, full, null, Stop);
        }
        catch (IOException) when (place.HasFailed)
        {
            return;
        }

        AssertRestorable(hub, run);
    }

    private static void AssertRestorable(BackedUpHub hub, BackupRun run)
    {
        Assert.Equal(hub.Hub.Store.Progress.Position.Revision, run.Revision);
        Assert.Equal(run.Revision.Value, hub.Restored());
        Assert.Equal(hub.Hub.Hashes().State, hub.Install(run.Revision).State);
    }

    /// <param name="bytes">How much is cut off the end of the file; null deletes it.</param>
    private static void Harm(BackedUpHub hub, int file, int? bytes)
    {
        if (BackupFile.List(hub.Backup) is not [_, ..] files)
        {
            return;
        }

        var path = Path.Combine(hub.Backup, files[file % files.Count].Name);
        if (bytes is null)
        {
            File.Delete(path);
            return;
        }

        using var stream = File.OpenWrite(path);
        stream.SetLength(Math.Max(0, stream.Length - bytes.Value));
    }

    private async Task BackUpThriceAsync()
    {
        await _hub.BackUpAsync(10);
        await _hub.BackUpAsync(20);
        await _hub.BackUpAsync(30);
    }

    public void Dispose() => _hub.Dispose();
}
