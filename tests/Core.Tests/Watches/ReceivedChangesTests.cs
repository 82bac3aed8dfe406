using CsCheck;
using Quicksilver.Model;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: a stream answers each cursor as a request would, however a second node moves that cursor. Method: seeded logs,
/// which are cut into parts at random, and compared with the changes between the cursor and the end of each answer.
/// </summary>
public sealed class ReceivedChangesTests
{
    [Fact]
    public void An_answer_has_exactly_the_changes_between_the_cursor_and_its_end() => Gen.Int.Sample(
        seed =>
        {
            var random = new Random(seed);
            var log = Enumerable.Range(1, 400).Where(_ => random.Next(3) == 0).Select(revision => (long)revision).ToList();
            var received = new ReceivedChanges(At(0));
            var (sent, cursor) = (0L, 0L);
            for (var step = 0; step < 40; step++)
            {
                if (sent + random.Next(9) is var to && Between(log, sent, to) is { Changes.Length: > 0 } part)
                {
                    received.Add(part);
                    sent = to;
                }

                cursor += random.Next(3) == 0 ? random.Next(8) : 0;
                Assert.True(received.Continues(At(cursor)));
                var answer = received.After(new(cursor));
                Assert.Equal(Between(log, cursor, sent).Changes.Span.ToArray(), answer?.Changes.Span.ToArray() ?? []);
                Assert.Equal(At(sent), answer?.To ?? At(sent));
                Assert.False(received.Continues(At(cursor - 1)));

                // The watch drops an answer if the other node was faster.
                cursor = answer is not null && random.Next(2) == 0 ? sent : cursor;
            }

            (cursor, var end) = (Math.Max(cursor, sent), sent + random.Next(9));
            var last = received.EndWith(Between(log, sent, end), new(cursor))!;
            Assert.Equal(Between(log, cursor, end).Changes.Span.ToArray(), last.Changes.Span.ToArray());
            Assert.Equal(At(Math.Max(cursor, end)), last.To);
        },
        iter: 200);

    [Fact]
    public void A_refusal_does_not_count_for_a_cursor_that_is_ahead_of_the_stream()
    {
        var refusal = new WatchAnswer(ReadStatus.TooOld, default, default, default, new(7), null);
        Assert.Same(refusal, new ReceivedChanges(At(5)).EndWith(refusal, new(5)));
        Assert.Null(new ReceivedChanges(At(5)).EndWith(refusal, new(6)));
    }

    private static LogPosition At(long revision) => default(LogPosition) with { Revision = new(revision) };

    private static WatchAnswer Between(List<long> log, long after, long to)
    {
        var changes = new ByteWriter(0);
        foreach (var revision in log.Where(revision => revision > after && revision <= to))
        {
            changes.WriteVarint(revision);
            changes.WriteVarint(1 + (revision % 3));
            for (var i = 0; i <= revision % 3; i++)
            {
                changes.WriteBytes(Key.From($"{revision}/{i}").Span);
                ReadBlocks.WriteWithout(changes, RowState.PrefixDeleted);
            }
        }

        return new(ReadStatus.Ok, default, new(changes.WrittenMemory), At(to), default, null);
    }
}
