using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Replication.Tests;

/// <summary>
/// Goal: what a node keeps of its logs whatever is set is bounded in bytes, and hub members decide alike however much more they keep. Method: a document of
/// 1 MB that is written again and again to real databases, on fake time.
/// </summary>
public sealed class LogMinimumTests : IDisposable
{
    private const int DocumentBytes = 1_000_000;

    private static readonly RetentionOptions Short = new() { MaxBytes = 16 << 20, MaxAge = TimeSpan.FromMinutes(1), MaxHoldBytes = 0 };

    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static void Write(HubStore hub, byte[] document) => hub.ApplyOne(hub.Commands.Transaction(HubStore.Flags, [Mutation.Put("document", document)]));

    private static void WriteAfter(HubStore hub, TimeSpan pause)
    {
        hub.Commands.IssuedAt = hub.Now = hub.Now.Add(pause);
        Assert.True(hub.ApplyOne(hub.Commands.Put(HubStore.Flags, "a", "1")).IsSuccess);
    }

    private LogCompactor Compactor(HubStore hub, RetentionOptions options) => new(hub.Store, () => [], options, _time, NullLogger<LogCompactor>.Instance);

    [Fact]
    public async Task A_lower_retention_frees_the_space_of_a_deleted_document()
    {
        var path = _directory.Sub("hub");
        using var hub = new HubStore(path);
        hub.RaiseTo(FeatureLevels.TimedConditionWindow);
        var document = new byte[DocumentBytes];
        new Random(1).NextBytes(document);
        using (var raft = RaftLogStore.Open(hub.Store, hub.Store.Directory.RaftPath))
        {
            for (var i = 1; i <= 42; i++)
            {
                Write(hub, document);
                raft.Append([new(hub.Index, new(1), 1, false, hub.LastEntry)], default, replacedTo: null);
                if (i % 6 == 0)
                {
                    // Files and the end of the Raft log that stays are smaller than a node's, like the number of writes.
                    hub.Store.Flush();
                    hub.Store.SaveRaftFloor(new(new(hub.Index.Value - 3), new(1)));
                }
            }
        }

        hub.ApplyOne(hub.Commands.Delete(HubStore.Flags, "document"));
        hub.Reopen();
        WriteAfter(hub, TimeSpan.FromMinutes(6));
        await using var compactor = Compactor(hub, Short with { OperationsCount = 1_000_000, OperationsAge = TimeSpan.FromMinutes(5) });
        compactor.Start();

        // 18 of the change log, 6 of the Raft log, and up to 8 of garbage that is not worth a compaction. Before, each log alone kept 42.
        long Used() => new DirectoryInfo(path).GetFiles("*", SearchOption.AllDirectories).Sum(file => file.Exists ? file.Length : 0);
        await Eventually.TrueAsync(
            () =>
            {
                _time.Advance(Short.Period);
                return Used() < 33 * DocumentBytes;
            },
            "a small data directory", Stop, found: () => $"{Used()} bytes, {string.Join(", ", hub.Store.TableBytes)}");
        Assert.Equal("the last 16 MiB or 10000 records always stay", compactor.KeptBecause);
    }

    [Theory]
    [InlineData(3, true, 1, "qs hub upgrade")]
    [InlineData(4, true, 5, "16 MiB")]
    [InlineData(0, false, 5, "16 MiB")]
    public async Task The_minimum_is_bounded_in_bytes_unless_a_hub_may_have_old_members(int level, bool isHub, long oldest, string because)
    {
        using var node = new HubStore(_directory.Sub("node"), options: StoreOptions.For(NodeId.Parse("node-0")) with { HasRaftLog = isHub });
        node.RaiseTo(level);
        for (var i = 0; i < 19; i++)
        {
            Write(node, new byte[DocumentBytes]);
        }

        await using var compactor = Compactor(node, Short);
        WriteAfter(node, TimeSpan.FromMinutes(5));
        compactor.LookOnce(Stop);
        Assert.Equal(isHub ? 1 : oldest, node.Store.Progress.Oldest.Value);

        WriteAfter(node, TimeSpan.FromMilliseconds(1));
        compactor.LookOnce(Stop);
        Assert.Equal(oldest, node.Store.Progress.Oldest.Value);
        Assert.Contains(because, compactor.KeptBecause, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    public async Task A_member_that_truncated_and_restarted_evaluates_conditions_like_one_that_kept_everything(int level)
    {
        using var whole = new HubStore(_directory.Sub("whole"));
        using var cut = new HubStore(_directory.Sub("cut"));
        HubStore[] members = [whole, cut];
        foreach (var member in members)
        {
            member.RaiseTo(level);
        }

        // The first revision at which a read is not too old, as both see it.
        long FirstAccepted()
        {
            var outcomes = members.Select(member => member.Apply([.. Enumerable.Range(0, 8).Select(revision => member.Commands.Put(
                HubStore.Flags, "b", "1", Condition.UnchangedSince("never", new(revision))))])).ToList();
            Assert.Equal(outcomes[0], outcomes[1]);
            return Array.FindIndex(outcomes[0], outcome => outcome.IsSuccess);
        }

        void Upload(int documents)
        {
            foreach (var member in members)
            {
                Enumerable.Range(0, documents).ToList().ForEach(_ => Write(member, new byte[DocumentBytes]));
            }
        }

        Upload(18);
        Assert.Equal(0, FirstAccepted());

        Array.ForEach(members, member => WriteAfter(member, TimeSpan.FromMinutes(6)));
        await using (var compactor = Compactor(cut, Short))
        {
            compactor.LookOnce(Stop);
        }

        cut.Reopen();
        var first = FirstAccepted();
        Assert.Equal((level < 4 ? 0 : 3, first + 1), (first, cut.Store.Progress.Oldest.Value));

        Upload(2);
        Assert.Equal(level < 4 ? 0 : 5, FirstAccepted());
    }

    public void Dispose() => _directory.Dispose();
}
