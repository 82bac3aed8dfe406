using Quicksilver.Model;
using Quicksilver.Testing;
using static Quicksilver.Cluster.Tests.Backup.BackedUpHub;

namespace Quicksilver.Cluster.Tests.Backup;

/// <summary>
/// Goal: a run resumes the state that an earlier one did not finish, and the backup is right whatever that one has left. Method: runs on
/// a real store are interrupted after some blocks; what is restored is compared with the store by its hash.
/// </summary>
public sealed class UnfinishedStateTests : IDisposable
{
    private const int Rows = 120;

    private readonly BackedUpHub _hub = new();
    private readonly BackupNode _node;
    private readonly PausedTime _time = new();
    private int _runs;

    public UnfinishedStateTests()
    {
        for (var i = 0; i < Rows; i++)
        {
            _hub.Hub.ApplyOne(_hub.Hub.Commands.Put(HubStore.Flags, $"row/{i}", new string((char)('a' + (i % 26)), 150)));
        }

        _node = new(_hub.Hub.Store, _hub.Time, isDurable: true);
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private long Newest => _hub.Hub.Store.Progress.Position.Revision.Value;

    private string Note => Path.Combine(_hub.Backup, "unfinished-state");

    private string Partial => Directory.GetFiles(_hub.Backup, "*.partial").Single();

    private Task<BackupRun> StartAsync(bool full, Action<long>? onBytes, CancellationToken cancellation) =>
        _node.BackUpAsync(new BackupDirectory(_hub.Backup), _time, full, onBytes, cancellation, $"backup-{++_runs}");

    /// <summary>Returns the revision of the state that is left unfinished.</summary>
    private async Task<long> InterruptAsync(int blocks, bool full = false)
    {
        using var interrupt = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        var revision = Newest;
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => StartAsync(
            full,
            _ =>
            {
                if (--blocks == 0)
                {
                    interrupt.Cancel();
                }
            },
            interrupt.Token));
        _hub.WriteTo(revision + 3);
        _hub.Time.Advance(TimeSpan.FromSeconds(20));
        return revision;
    }

    /// <summary>Returns how many blocks and pages the run has written.</summary>
    private async Task<int> FinishAsync(bool full = false, Action? duringPause = null)
    {
        var parts = 0;
        var run = StartAsync(full, _ => parts++, Stop);
        await Eventually.TrueAsync(
            () =>
            {
                if (_time.HasPause(_time.GetUtcNow().AddSeconds(20)))
                {
                    _hub.Time.Advance(TimeSpan.FromSeconds(11));
                    duringPause?.Invoke();
                    _time.EndPause(_time.GetUtcNow().AddSeconds(20));
                }

                return run.IsCompleted;
            },
            "the end of the backup", Stop);
        Assert.Equal(Newest, ((await run).Later ?? await run).Revision.Value);
        Assert.Equal(_hub.Hub.Hashes().State, _hub.Install(new(Newest)).State);
        Assert.Empty(_hub.Unusable());
        return parts;
    }

    [Fact]
    public async Task After_an_end_at_any_block_the_next_run_copies_the_rest_and_the_changes_since()
    {
        var all = await FinishAsync();
        Assert.InRange(all, 15, 40);
        for (var blocks = 2; blocks < all - 1; blocks += 3)
        {
            Directory.Delete(_hub.Backup, recursive: true);
            var revision = await InterruptAsync(blocks);
            await File.AppendAllTextAsync(Partial, "half a block", Stop);
            Assert.InRange(await FinishAsync(), all - blocks, all - blocks + 5);
            Assert.Equal($"{Changes(revision + 1, Newest)} {StateOf(revision)}", _hub.Files);
            Assert.Empty(_node.Receivers);
        }
    }

    [Fact]
    public async Task The_changes_after_a_resumed_state_come_from_the_chosen_node_and_not_from_the_one_that_lags()
    {
        using var newer = new UnfinishedStateTests();
        await InterruptAsync(10);
        newer._hub.WriteTo(Newest + 5);
        (newer._node.FirstReached, newer._node.Other) = (NodeId.Parse("hub-1"), _node);

        var run = await newer._node.BackUpAsync(new BackupDirectory(_hub.Backup), _time, full: false, null, Stop);

        Assert.Equal((Newest - 3, newer.Newest), (run.Revision.Value, run.Later!.Revision.Value));
        Assert.Equal(newer._hub.Hub.Hashes().State, _hub.Install(run.Later.Revision).State);
    }

    [Theory]
    [InlineData("the node restarts")]
    [InlineData("another node answers first")]
    public async Task A_later_state_is_resumed_although_its_run_has_saved_newer_changes(string meanwhile)
    {
        await FinishAsync();
        var first = Newest;
        _hub.WriteTo(first + 1);
        var revision = await InterruptAsync(10, full: true);
        _node.FirstReached = meanwhile == "the node restarts" ? null : NodeId.Parse("hub-1");
        _node.Restart();
        await FinishAsync(full: true);
        Assert.Equal($"{Changes(revision, revision)} {Changes(revision + 1, Newest)} {StateOf(first)} {StateOf(revision)}", _hub.Files);
    }

    [Theory]
    [InlineData("session")]
    [InlineData("file")]
    [InlineData("end of the file")]
    public async Task A_run_starts_again_and_clears_up_if_something_is_lost(string lost)
    {
        await InterruptAsync(10);
        if (lost == "session")
        {
            _hub.Time.Advance(TimeSpan.FromHours(1));
        }
        else if (lost == "file")
        {
            File.Delete(Partial);
        }
        else
        {
            await File.WriteAllTextAsync(Partial, "short", Stop);
        }

        await FinishAsync();
        Assert.Equal([StateOf(Newest)], _hub.Files.Split(' ').Where(name => lost != "end of the file" || !name.EndsWith(".partial", StringComparison.Ordinal)));
        Assert.Empty(_node.Receivers);
    }

    [Fact]
    public async Task A_corrupted_note_is_ignored_and_one_cannot_name_a_file_of_the_backup()
    {
        await FinishAsync();
        var first = Newest;
        _hub.WriteTo(first + 1);
        await InterruptAsync(10, full: true);
        var bytes = await File.ReadAllBytesAsync(Note, Stop);
        var note = UnfinishedState.Read(bytes);
        bytes[^20] ^= 1;
        await File.WriteAllBytesAsync(Note, bytes, Stop);
        Assert.Null(UnfinishedState.Find(new BackupDirectory(_hub.Backup), Stop));

        await File.WriteAllBytesAsync(Note, (note with { Upload = new(StateOf(first), 10, [], default) }).ToBytes(), Stop);
        await FinishAsync(full: true);
        Assert.Equal(first, _hub.Restored(at: first));
    }

    [Fact]
    public async Task The_state_of_a_run_that_still_asks_for_blocks_is_left_alone()
    {
        var revision = await InterruptAsync(10);
        var (note, partial) = (await File.ReadAllBytesAsync(Note, Stop), Partial);
        void Ask() => _node.Next(new NextBlockRequest(UnfinishedState.Read(note).Session, SnapshotSection.Rows, default, 1), Stop).AsTask().Wait(Stop);
        Ask();
        await FinishAsync(duringPause: Ask);
        Assert.Equal(note, await File.ReadAllBytesAsync(Note, Stop));
        Assert.Equal((partial, false), (Partial, _hub.Files.Contains(StateOf(revision), StringComparison.Ordinal)));
    }

    [Fact]
    public async Task An_upload_whose_node_is_not_found_may_be_in_use_and_stays()
    {
        await InterruptAsync(10);
        var partial = Partial;
        var note = UnfinishedState.Read(await File.ReadAllBytesAsync(Note, Stop)) with { Node = NodeId.Parse("hub-7") };
        await File.WriteAllBytesAsync(Note, note.ToBytes(), Stop);
        await FinishAsync();
        Assert.Equal(partial, Partial);
    }

    [Fact]
    public async Task A_failure_of_the_storage_keeps_the_state_until_a_run_gets_no_further()
    {
        Task<IOException> FailAsync(int blocks) => Assert.ThrowsAsync<IOException>(
            () => StartAsync(full: false, _ => blocks -= blocks > 0 ? 1 : throw new IOException("The token has expired."), Stop));
        await FailAsync(10);
        Assert.True(File.Exists(Note));
        _hub.Time.Advance(TimeSpan.FromSeconds(20));
        await FailAsync(0);
        Assert.Empty(_hub.Files);
    }

    [Fact]
    public async Task An_unfinished_state_makes_room_for_the_changes_on_a_full_disk()
    {
        const int NoSpace = 28;
        await FinishAsync();
        _hub.WriteTo(Newest + 1);
        await InterruptAsync(10, full: true);
        var partial = Partial;
        var run = await StartAsync(full: false, bytes => _ = File.Exists(partial) ? throw new IOException("No space left", NoSpace) : bytes, Stop);
        Assert.Equal((Newest, false), (run.Revision.Value, File.Exists(Note)));
    }

    [Fact]
    public void The_note_keeps_its_format()
    {
        var note = new UnfinishedState(
            NodeId.Parse("hub-0"), NodeId.Parse("backup-1"), 7, new(9), new(SnapshotSection.Rows, "key"u8.ToArray()),
            new("upload", 5_000, ["one", "two"], "rest"u8.ToArray()));
        var golden = Golden.Check("unfinished-state-1", note.ToBytes().Span);
        Assert.Equal(golden, UnfinishedState.Read(golden).ToBytes().ToArray());
    }

    public void Dispose()
    {
        _node.Dispose();
        _hub.Dispose();
    }
}
