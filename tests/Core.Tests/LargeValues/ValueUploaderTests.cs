using System.Collections.Concurrent;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: a value arrives in parts of the right length, whatever it comes from, and no more than a few of them are in memory. Method: sources that give their
/// bytes in pieces, and a cluster that answers when the test says.
/// </summary>
public sealed class ValueUploaderTests
{
    private const int PartBytes = 100;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static byte[] Bytes(int length) => [.. Enumerable.Range(0, length).Select(i => (byte)(i % 251))];

    /// <summary>Gives no more than seven bytes at a time, as a network does.</summary>
    private sealed class Trickle(byte[] value) : MemoryStream(value)
    {
        public long Given => Position;

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            base.ReadAsync(buffer[..Math.Min(7, buffer.Length)], cancellationToken);
    }

    [Fact]
    public async Task Parts_of_memory_and_of_a_stream_make_the_value_again()
    {
        foreach (var length in new[] { PartBytes + 1, 2 * PartBytes, (7 * PartBytes) + 3 })
        {
            var value = Bytes(length);
            using var trickle = new Trickle(value);
            foreach (var source in new IPartSource[] { new MemoryParts(value, PartBytes), new StreamParts(trickle, PartBytes) })
            {
                var parts = new SortedDictionary<int, byte[]>();
                var uploader = new ValueUploader((number, bytes, _) =>
                {
                    lock (parts)
                    {
                        parts.Add(number, bytes.ToArray());
                    }

                    return default;
                });
                Assert.Equal((length, ChainHash.DigestOf(value)), await uploader.RunAsync(source, Stop));
                Assert.Equal(value, parts.Values.SelectMany(part => part));
                Assert.Equal(Enumerable.Range(0, parts.Count), parts.Keys);
                Assert.All(parts.Values.SkipLast(1), part => Assert.Equal(PartBytes, part.Length));
            }
        }
    }

    [Fact]
    public async Task A_stream_that_fits_a_row_is_read_whole_and_another_begins_again()
    {
        foreach (var length in new[] { 0, 1, PartBytes, (2 * PartBytes) - 1, 2 * PartBytes })
        {
            using var trickle = new Trickle(Bytes(length));
            Assert.Equal(Bytes(length), await new StreamParts(trickle, PartBytes).ReadWholeAsync(2 * PartBytes, Stop));
        }

        var value = Bytes((2 * PartBytes) + 1);
        using var longer = new Trickle(value);
        var source = new StreamParts(longer, PartBytes);
        Assert.Null(await source.ReadWholeAsync(2 * PartBytes, Stop));
        var read = new List<byte>();
        while (await source.NextAsync(Stop) is { IsEmpty: false } part)
        {
            read.AddRange(part.Span);
            source.Return(part);
        }

        Assert.Equal(value, read);
    }

    [Fact]
    public async Task The_first_part_goes_alone_and_no_more_than_a_few_are_on_their_way()
    {
        using var value = new Trickle(Bytes(20 * PartBytes));
        var (first, others, all) = (new TaskCompletionSource(), new TaskCompletionSource(), new TaskCompletionSource());
        var (begun, underWay, most) = (0, 0, 0);
        var uploader = new ValueUploader(async (number, _, _) =>
        {
            var now = Interlocked.Increment(ref underWay);
            most = Math.Max(most, now);
            if (Interlocked.Increment(ref begun) == 1 + ValueUploader.MaxUnderWay)
            {
                all.SetResult();
            }

            await (number == 0 ? first : others).Task;
            Interlocked.Decrement(ref underWay);
            return default;
        });
        var run = uploader.RunAsync(new StreamParts(value, PartBytes), Stop).AsTask();
        Assert.Equal((1, PartBytes), (begun, value.Given));
        first.SetResult();
        await all.Task.WaitAsync(Stop);
        Assert.InRange(value.Given, 0, (2 + ValueUploader.MaxUnderWay) * PartBytes);
        others.SetResult();
        await run;
        Assert.Equal(ValueUploader.MaxUnderWay, most);
        Assert.Equal(20, begun);
    }

    /// <summary>So a hub that is restored to a revision of the upload lacks the last part, or has all.</summary>
    [Fact]
    public async Task The_last_part_goes_when_all_others_have_arrived()
    {
        const int Parts = 2 + ValueUploader.MaxUnderWay;
        var (arrived, slow) = (new ConcurrentQueue<int>(), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        var uploader = new ValueUploader(async (number, _, _) =>
        {
            await (number == 1 ? slow.Task : Task.CompletedTask);
            arrived.Enqueue(number);
            return default;
        });
        var run = uploader.RunAsync(new MemoryParts(Bytes(Parts * PartBytes), PartBytes), Stop).AsTask();
        await Eventually.TrueAsync(() => arrived.Count >= Parts - 2, "the parts between the second and the last", Stop);
        slow.SetResult();
        await run;
        Assert.Equal(Parts - 1, arrived.Last());
    }

    [Fact]
    public async Task What_a_part_or_the_source_throws_ends_the_upload()
    {
        var refused = new QuicksilverException(QuicksilverErrorCode.AccessDenied, "no");
        var uploader = new ValueUploader((number, _, _) => number == 3 ? throw refused : default);
        Assert.Same(refused, await Assert.ThrowsAsync<QuicksilverException>(async () => await uploader.RunAsync(new MemoryParts(Bytes(50 * PartBytes), PartBytes), Stop)));

        using var closed = new Trickle(Bytes(5 * PartBytes));
        uploader = new((number, _, _) =>
        {
            closed.Dispose();
            return default;
        });
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await uploader.RunAsync(new StreamParts(closed, PartBytes), Stop));
    }

    [Fact]
    public async Task What_a_part_throws_ends_an_upload_whose_source_gives_nothing_more()
    {
        var (refused, source) = (new QuicksilverException(QuicksilverErrorCode.AccessDenied, "no"), new Silent());
        var uploader = new ValueUploader(async (number, _, _) =>
        {
            if (number == 1)
            {
                await source.IsAsked.Task;
                throw refused;
            }

            return default;
        });
        Assert.Same(refused, await Assert.ThrowsAsync<QuicksilverException>(() => uploader.RunAsync(source, Stop).AsTask().WaitAsync(TimeSpan.FromMinutes(1), Stop)));
    }

    /// <summary>Gives three parts.</summary>
    private sealed class Silent : IPartSource
    {
        private int _given;

        public TaskCompletionSource IsAsked { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public long? Length => null;

        public async ValueTask<ReadOnlyMemory<byte>> NextAsync(CancellationToken cancellation)
        {
            if (_given++ < 3)
            {
                return new byte[PartBytes];
            }

            IsAsked.SetResult();
            await new TaskCompletionSource().Task.WaitAsync(cancellation);
            return default;
        }

        public void Return(ReadOnlyMemory<byte> part)
        {
        }
    }

    [Fact]
    public async Task A_value_over_the_limit_is_refused_when_it_reaches_it()
    {
        var uploader = new ValueUploader(static (_, _, _) => default);
        var piece = new byte[Limits.MaxValueBytes];
        var source = new Endless(piece);
        var refused = await Assert.ThrowsAsync<ValueTooLongException>(async () => await uploader.RunAsync(source, Stop));
        Assert.Contains("MaxLargeValueBytes", refused.Message, StringComparison.Ordinal);
        Assert.Equal((Limits.MaxLargeValueBytes / piece.Length) + 1, source.Given);
    }

    private sealed class Endless(byte[] piece) : IPartSource
    {
        public long? Length => null;

        public int Given { get; private set; }

        public ValueTask<ReadOnlyMemory<byte>> NextAsync(CancellationToken cancellation)
        {
            Given++;
            return new(piece);
        }

        public void Return(ReadOnlyMemory<byte> part)
        {
        }
    }
}
