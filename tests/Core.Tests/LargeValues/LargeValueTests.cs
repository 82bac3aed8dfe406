using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Testing;
using ReadBlocks = Quicksilver.Core.ReadBlocks;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: what an application hears of large values is true where the cluster does not do what it is asked for. Method: a client of a node that has any large
/// value, all of zeros, and that forgets their parts, does not answer writes or is restored from a backup when the test says so.
/// </summary>
public sealed class LargeValueTests : IAsyncDisposable
{
    private const int Length = Limits.MaxValueBytes + 1;
    private const int PartCount = (Length / Limits.DefaultPartBytes) + 1;

    private static readonly AnswerContext s_now = new(new(1, 2), new(LogId.Main, new(3, 4), new(9)), new(500), null);

    private readonly PausedTime _time = new();
    private readonly Node _node = new();
    private readonly QuicksilverClient _client;
    private readonly IKeyspace _files;

    public LargeValueTests()
    {
        _client = new(new TestLink(_time, node: _node), new(), _time);
        _client.SessionState.Learn(s_now, default);
        _files = _client.Keyspace("files");
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private sealed class Node : TestNode
    {
        private int _waiting;
        private int _commits;
        private int _watches;

        public ValueReference Value { get; set; } = new(new(5, 6), Length, Limits.MaxValueBytes, ChainHash.DigestOf(new byte[Length]));

        /// <summary>The value was replaced long ago, and who asks has no right to the whole keyspace.</summary>
        public bool IsReplaced { get; set; }

        /// <summary>The key was deleted, which only the hub knows.</summary>
        public bool IsBehind { get; set; }

        /// <summary>Writes wait for the hub, and reads that need it fail.</summary>
        public bool IsCutOff { get; set; }

        public int Waiting => Volatile.Read(ref _waiting);

        /// <summary>The line is so slow that each part takes this long by its clock; null where it takes no time.</summary>
        public (TimeSpan Time, TimeProvider Clock)? Slow { get; set; }

        /// <summary>What a watch hears that asks again after revision 4.</summary>
        public ReadStatus WatchAgain { get; set; } = ReadStatus.Ok;

        /// <summary>From so many commits on, the hub is one that was restored from a backup.</summary>
        public int? RestoredAfter { get; set; }

        public int Commits => Volatile.Read(ref _commits);

        /// <summary>Null once it was deleted.</summary>
        public KeyspaceInfo? Keyspace { get; set; } = new(new(7), KeyspaceName.Parse("files"), new(), new(1));

        public override ValueTask<ResolveAnswer> ResolveAsync(KeyspaceName name, ReadRequirement requirement, CancellationToken cancellation) =>
            new(new ResolveAnswer(Keyspace is null ? ReadStatus.KeyspaceNotFound : ReadStatus.Ok, s_now, Keyspace, null));

        public override ValueTask<GetManyAnswer> GetManyAsync(ShardId shard, GetManyRequest request, CancellationToken cancellation)
        {
            if (shard.Keyspace != Keyspace?.Id)
            {
                return new(new GetManyAnswer(ReadStatus.KeyspaceNotFound, s_now, default, null));
            }

            if (IsCutOff && request.Requirement.Consistency == ReadConsistency.Linearizable)
            {
                return new(new GetManyAnswer(ReadStatus.Unavailable, s_now, default, null));
            }

            var reader = new ByteReader(request.Keys.Span);
            var rows = new ByteWriter();
            Assert.Equal(1, ReadBlocks.ReadKeyCount(ref reader));
            rows.WriteVarint(1);
            var isPart = ValueKeys.TryReadPart(ReadBlocks.ReadKey(ref reader), out _, out var part);
            if (!isPart && !(IsBehind && request.Requirement.Consistency == ReadConsistency.Linearizable))
            {
                WriteReference(rows);
            }
            else if (!isPart || IsReplaced)
            {
                ReadBlocks.WriteWithout(rows, RowState.Absent);
            }
            else
            {
                ReadBlocks.WriteFound(rows, new(new(4), default, default, new byte[Value.LengthOf((int)part)]));
            }

            return new(new GetManyAnswer(ReadStatus.Ok, s_now, new(rows.WrittenMemory), null));
        }

        private void WriteReference(ByteWriter rows) => ReadBlocks.WriteFound(rows, new(new(5), default, default, Value.ToArray(), isReference: true));

        public override ValueTask<HistoryAnswer> HistoryAsync(KeyspaceId keyspace, HistoryRequest request, CancellationToken cancellation)
        {
            if (IsReplaced)
            {
                return new(new HistoryAnswer(ReadStatus.Denied, s_now, default, default, default, default, default, default, null));
            }

            var (changes, authors) = (new ByteWriter(), new ByteWriter());
            changes.WriteVarint(5);
            changes.WriteVarint(1);
            changes.WriteBytes(request.Key.Span);
            WriteReference(changes);
            authors.WriteVarint(0);
            authors.WriteBytes(default);
            return new(new HistoryAnswer(ReadStatus.Ok, s_now, new(changes.WrittenMemory), new(authors.WrittenMemory), new(5), new(4), HistoryEnd.More, new(1), null));
        }

        /// <summary>A watch begins at revision 4, and hears at once that revision 5 set a key to the value.</summary>
        public override ValueTask<WatchAnswer> WatchAsync(KeyspaceId keyspace, WatchRequest request, CancellationToken cancellation)
        {
            if (request.After is not null && ++_watches > 1 && WatchAgain != ReadStatus.Ok)
            {
                return new(new WatchAnswer(WatchAgain, s_now, default, default, default, null));
            }

            var changes = new ByteWriter();
            if (request.After is not null)
            {
                changes.WriteVarint(5);
                changes.WriteVarint(1);
                changes.WriteBytes("k"u8);
                WriteReference(changes);
            }

            return new(new WatchAnswer(ReadStatus.Ok, s_now, new(changes.WrittenMemory), s_now.Position with { Revision = new(request.After is null ? 4 : 5) }, new(1), null));
        }

        public override async ValueTask<CommitManyAnswer> CommitAsync(ShardId shard, CommitManyRequest request, CancellationToken cancellation)
        {
            var context = Interlocked.Increment(ref _commits) > RestoredAfter ? s_now with { Position = s_now.Position with { History = new(5, 6) } } : s_now;
            if (IsCutOff)
            {
                Interlocked.Increment(ref _waiting);
                return await new TaskCompletionSource<CommitManyAnswer>().Task;
            }

            if (Slow is { } slow && request.Commands.Length >= Limits.DefaultPartBytes)
            {
                var answered = Task.Delay(slow.Time, slow.Clock, CancellationToken.None);
                Interlocked.Increment(ref _waiting);
                await answered;
            }

            return new([.. CommandBatch.Unpack(request.Commands).Select(command => CommandView.Validate(command.Span) is { } problem ? CommitOutcome.Invalid(problem) : CommitOutcome.Committed(new(10)))], context);
        }
    }

    [Fact]
    public async Task Parts_that_are_gone_and_whose_past_is_for_others_are_too_old()
    {
        var entry = (await _files.GetAsync("k", new() { WithLargeValues = false }, Stop))!;
        _node.IsReplaced = true;
        await using var value = entry.OpenRead();
        Assert.Equal(QuicksilverErrorCode.TooOld, (await Assert.ThrowsAsync<QuicksilverException>(async () => await value.ReadExactlyAsync(new byte[1], Stop))).Code);
    }

    [Fact]
    public async Task Large_values_are_read_while_many_writes_of_them_wait_for_the_hub()
    {
        const int Writes = 20;
        _node.IsCutOff = true;
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        var value = new byte[Length];
        var writes = Enumerable.Range(0, Writes).Select(i => _files.PutAsync($"{i}", value, cancellation: enough.Token).AsTask()).ToList();
        await Eventually.TrueAsync(() => _node.Waiting >= 16, "parts that wait", Stop);
        Assert.Equal(Length, (await _files.GetAsync("k", cancellation: Stop).AsTask().WaitAsync(TimeSpan.FromMinutes(1), Stop))!.Value.Length);
        await enough.CancelAsync();
        await Assert.AllAsync(writes, async write => await Assert.ThrowsAnyAsync<OperationCanceledException>(() => write));
    }

    [Fact]
    public async Task Many_writes_of_large_values_end_by_their_deadline_where_the_hub_does_not_answer()
    {
        const int Writes = 20;
        const int Places = 16;
        var deadline = TimeSpan.FromSeconds(3);
        _node.IsCutOff = true;
        var value = new byte[Length];
        var writes = Enumerable.Range(0, Writes).Select(i => _files.PutAsync($"{i}", value, new() { Deadline = deadline }, Stop).AsTask()).ToList();
        await Eventually.TrueAsync(() => _node.Waiting == Places, "parts that wait", Stop);
        _time.Advance(deadline);
        var codes = new List<QuicksilverErrorCode>();
        foreach (var write in writes)
        {
            var e = await Assert.ThrowsAsync<QuicksilverException>(() => write.WaitAsync(TimeSpan.FromMinutes(1), Stop));
            Assert.Equal(WriteOutcome.NotCommitted, e.Outcome);
            codes.Add(e.Code);
        }

        Assert.Equal([.. Enumerable.Repeat(QuicksilverErrorCode.Unavailable, Places), .. Enumerable.Repeat(QuicksilverErrorCode.Overloaded, Writes - Places)], codes);
    }

    [Fact]
    public async Task Parts_on_a_slow_line_wait_for_others_for_as_long_as_some_arrive()
    {
        const int Writes = 16;
        const int Parts = 6;
        _node.Slow = (TimeSpan.FromSeconds(3), _time);
        var value = new byte[Parts * Limits.DefaultPartBytes];
        var writes = Enumerable.Range(0, Writes).Select(i => _files.PutAsync($"{i}", value, cancellation: Stop).AsTask()).ToList();

        // The first parts together, then all but the last ones: some of them wait for longer than a part may take.
        for (var turn = 1; turn < Parts; turn++)
        {
            await Eventually.TrueAsync(() => _node.Waiting == turn * Writes, "parts that are on their way", Stop);
            _node.Slow = turn == Parts - 1 ? null : _node.Slow;
            _time.Advance(TimeSpan.FromSeconds(3));
        }

        Assert.All(await Task.WhenAll(writes).WaitAsync(TimeSpan.FromMinutes(1), Stop), result => Assert.Equal(CommitStatus.Committed, result.Status));
    }

    [Fact]
    public async Task An_upload_during_which_the_hub_was_restored_from_a_backup_is_refused()
    {
        _node.RestoredAfter = 2;
        var lost = await Assert.ThrowsAsync<QuicksilverException>(async () => await _files.PutAsync("k", new byte[Length], cancellation: Stop));
        Assert.Equal((QuicksilverErrorCode.Unavailable, WriteOutcome.NotCommitted), (lost.Code, lost.Outcome));

        // Nothing refers to the parts.
        Assert.InRange(_node.Commits, 3, PartCount);
    }

    [Fact]
    public async Task A_stream_that_can_be_read_again_is_sent_only_where_it_changes_something()
    {
        using var same = new MemoryStream(new byte[Length]);
        using var other = new MemoryStream([.. Enumerable.Repeat((byte)1, Length)]);
        await _files.PutAsync("k", same, new() { SkipUnchanged = true }, Stop);
        Assert.Equal(1, _node.Commits);
        await _files.PutAsync("k", other, new() { SkipUnchanged = true }, Stop);
        Assert.Equal(2 + PartCount, _node.Commits);
    }

    [Fact]
    public async Task A_value_is_sent_where_only_a_region_that_is_behind_has_it_still()
    {
        _node.IsBehind = true;
        await _files.PutAsync("k", new byte[Length], new() { SkipUnchanged = true }, Stop);
        Assert.Equal(PartCount + 1, _node.Commits);
    }

    [Fact]
    public async Task A_hub_that_does_not_say_what_a_key_has_is_sent_no_value()
    {
        _node.IsCutOff = true;
        var put = _files.PutAsync("k", new byte[Length], new() { SkipUnchanged = true, Deadline = TimeSpan.FromMilliseconds(1) }, Stop).AsTask();
        var e = await Assert.ThrowsAsync<QuicksilverException>(() => put.WaitAsync(TimeSpan.FromMinutes(1), Stop));
        Assert.Equal((QuicksilverErrorCode.Unavailable, WriteOutcome.NotCommitted, 0), (e.Code, e.Outcome, _node.Commits));
    }

    [Fact]
    public async Task A_session_has_seen_a_large_value_that_it_wrote_and_no_parts_before()
    {
        await _files.GetAsync("k", new() { WithLargeValues = false }, Stop);
        var before = _client.Session;
        _node.RestoredAfter = 2;
        await Assert.ThrowsAsync<QuicksilverException>(async () => await _files.PutAsync("k", new byte[Length], cancellation: Stop));
        Assert.Equal(before, _client.Session);

        _node.RestoredAfter = null;
        var put = await _files.PutAsync("k", new byte[Length], cancellation: Stop);
        Assert.Equal(put.Revision, _client.Session!.Value.Position.Revision);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_watch_ends_where_its_keyspace_was_deleted_with_a_large_value(bool isThereAgain)
    {
        await using var watch = _files.WatchAsync(cancellation: Stop).GetAsyncEnumerator(Stop);
        Assert.True(await watch.MoveNextAsync());
        var begin = Assert.IsType<WatchEvent.Progress>(watch.Current).Cursor;
        _node.Keyspace = isThereAgain ? new(new(8), KeyspaceName.Parse("files"), new(), new(6)) : null;
        _node.IsReplaced = true;
        _node.WatchAgain = ReadStatus.KeyspaceDeleted;
        Assert.True(await watch.MoveNextAsync());
        Assert.Equal(new WatchEvent.KeyspaceDeleted(begin), watch.Current);
        Assert.False(await watch.MoveNextAsync());
    }

    [Fact]
    public async Task A_watch_that_may_no_longer_read_a_large_value_does_not_tell_that_its_keyspace_was_deleted()
    {
        await using var watch = _files.WatchAsync(cancellation: Stop).GetAsyncEnumerator(Stop);
        Assert.True(await watch.MoveNextAsync());
        (_node.Keyspace, _node.WatchAgain) = (null, ReadStatus.Denied);
        Assert.Equal(QuicksilverErrorCode.AccessDenied, (await Assert.ThrowsAsync<QuicksilverException>(async () => await watch.MoveNextAsync())).Code);
    }

    [Fact]
    public async Task An_undo_of_more_large_values_than_a_transaction_takes_is_done_in_several()
    {
        const int Half = (Limits.MaxLargeValueBytes / 2) + 1;
        _node.Value = new(new(5, 6), Half, Limits.MaxValueBytes, ChainHash.DigestOf(new byte[Half]));
        var plan = new UndoPlan(new(5), new(9), [new("a", new(8), IsThere: false, new(5)), new("b", new(8), IsThere: false, new(5))], [], [], new(1));
        Assert.Equal(QuicksilverErrorCode.InvalidRequest, (await Assert.ThrowsAsync<QuicksilverException>(async () => await _files.History.UndoAsync(plan, cancellation: Stop))).Code);

        // The only command has asked whether the hub has bulk transactions.
        Assert.Equal(1, _node.Commits);
        var undone = await _files.History.UndoAsync(plan, inParts: true, Stop);
        Assert.Equal((CommitStatus.Committed, 2, 2), (undone.Status, undone.Keys, undone.Transactions));
    }

    public ValueTask DisposeAsync() => _client.DisposeAsync();
}
