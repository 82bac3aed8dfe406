using System.Text;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Model.Tests;

/// <summary>
/// Goal: a compressed block is read as it was written or refused, and a window fills a link without a long queue. Method: blocks that
/// are cut, changed and forged; a link of numbers.
/// </summary>
public sealed class TransferTests
{
    private static readonly byte[] Block = MakeBlock();

    private static byte[] MakeBlock()
    {
        var block = new ByteWriter();
        block.WriteRaw([1, (byte)SnapshotSection.Rows, 0, 1, 100]);
        for (var i = 0; i < 100; i++)
        {
            block.WriteBytes(Encoding.ASCII.GetBytes($"host/{i:000}"));
            block.WriteBytes("""{"tls":"strict","firewall":["bots","rate-limit"]}"""u8);
        }

        return Sealed(block);
    }

    private static byte[] Sealed(ByteWriter block)
    {
        ChainHash.DigestOf(block.WrittenSpan).Write(block.Reserve(ChainHash.SizeBytes));
        return block.ToArray();
    }

    /// <summary>With a digest that fits.</summary>
    private static byte[] Forged(long declared, ReadOnlySpan<byte> stream)
    {
        var block = new ByteWriter();
        block.WriteByte(2);
        block.WriteVarint(declared);
        block.WriteRaw(stream);
        return Sealed(block);
    }

    private static byte[] StreamOf(byte[] block)
    {
        var reader = new ByteReader(SnapshotBlockReader.Checked(BlockCompression.Compress(block).Span)[1..]);
        reader.ReadVarint();
        return reader.Take(reader.Remaining).ToArray();
    }

    private static string Refusal(byte[] block) => Assert.Throws<MalformedDataException>(() =>
        SnapshotBlockReader.Read(block, SnapshotSection.Rows, default, onRow: (_, _) => Assert.Fail("A row was handed on."))).Message;

    [Fact]
    public void The_golden_compressed_block_and_a_new_one_have_the_same_rows()
    {
        var compressed = BlockCompression.Compress(Block);
        Assert.InRange(compressed.Length, 1, Block.Length / 4);
        Assert.Equal(Block, BlockCompression.Decompress(compressed.Span));
        Assert.Equal(Block, BlockCompression.Decompress(Golden.Read("snapshot-block-compressed")));
        Assert.Equal("host/099"u8, SnapshotBlockReader.Read(compressed.Span, SnapshotSection.Rows, default).LastKey!);
    }

    [Fact]
    public void A_block_that_does_not_get_smaller_stays_as_it_is()
    {
        var random = new byte[100_000];
        new Random(1).NextBytes(random);
        Assert.Equal(random, BlockCompression.Compress(random).ToArray());
    }

    [Fact]
    public void A_compressed_block_that_is_cut_or_changed_anywhere_is_refused()
    {
        var compressed = BlockCompression.Compress(Block).ToArray();
        for (var i = 0; i < compressed.Length; i++)
        {
            Assert.Contains("checksum mismatch", Refusal(compressed[..i]), StringComparison.Ordinal);
            Assert.Contains("checksum mismatch", Refusal([.. compressed[..i], (byte)(compressed[i] ^ 1), .. compressed[(i + 1)..]]), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_block_that_unpacks_to_another_size_than_it_declares_or_beyond_the_limit_is_refused()
    {
        var (stream, bomb) = (StreamOf(Block), StreamOf(new byte[BlockCompression.MaxBytes]));
        byte[][] wrong =
        [
            Forged(Block.Length - 1, stream), Forged(Block.Length + 1, stream), Forged(Block.Length, stream.AsSpan(..^1)),
            Forged(Block.Length, [.. stream, 0]), Forged(Block.Length, bomb), Forged(Block.Length, Block),
        ];
        Assert.All(wrong, block => Assert.Contains("bytes that it declares", Refusal(block), StringComparison.Ordinal));
        Assert.Contains("length of a compressed snapshot block", Refusal(Forged(BlockCompression.MaxBytes + 1, bomb)), StringComparison.Ordinal);

        // One level only.
        var inner = BlockCompression.Compress(Block).ToArray();
        var outer = new byte[1_000];
        System.IO.Compression.BrotliEncoder.TryCompress(inner, outer, out var length);
        Assert.Contains("version 2", Refusal(Forged(inner.Length, outer.AsSpan(0, length))), StringComparison.Ordinal);
    }

    /// <summary>An answer takes the round trip, or as long as the link needs for all that are in flight.</summary>
    [Theory]
    [InlineData(150, 10, 16, 46)]
    [InlineData(1, 10, 2, 31)]
    [InlineData(150, 1_000, 1, 2)]
    [InlineData(150, 4_000, 1, 1)]
    public void A_window_fills_the_link_and_keeps_its_queue_short(int roundTrip, int each, int least, int most)
    {
        var window = new TransferWindow(128);
        for (var answer = 0; answer < 500; answer++)
        {
            window.OnAnswer(TimeSpan.FromMilliseconds(Math.Max(roundTrip + each, window.Size * each)));
            Assert.InRange(window.Size, answer < 100 ? 1 : least, most);
        }
    }

    [Fact]
    public void The_time_left_follows_from_the_rate_since_a_job_was_resumed()
    {
        var time = new ShiftedClock();
        var forecast = new Forecast(time);
        Assert.Equal("50 %", forecast.Describe(0.5));
        time.Seconds += 60;
        Assert.Equal("60 %, about 4m left", forecast.Describe(0.6));
        Assert.Equal("10 %", forecast.Describe(0.1));
    }

    private sealed class ShiftedClock : TimeProvider
    {
        public long Seconds { get; set; }

        public override long GetTimestamp() => Seconds * TimestampFrequency;
    }
}
