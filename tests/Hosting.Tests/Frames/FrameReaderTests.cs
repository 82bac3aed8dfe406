using System.Buffers;
using System.IO.Pipelines;
using CsCheck;
using Quicksilver.Core;
using Quicksilver.Core.Protocol;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests.Frames;

/// <summary>
/// Goal: the reader gives exactly the frames that were sent, or a clear error, whatever the bytes and however they arrive.
/// Method: random frames, damaged at random and read in pieces.
/// </summary>
public sealed class FrameReaderTests
{
    private static readonly Gen<byte[][]> s_frames = Gen.Select(Gen.Int[0, 9], Gen.ULong, Gen.String[0, 20], Gen.Byte.Array[0, 300])
        .Select(
            (kind, id, method, body) => RawFrames.BytesOf(new() { Kind = (FrameKind)kind, Id = id, Method = method }, body)).Array[1, 8];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static async Task<List<byte[]>> ReadAsync(byte[] bytes, int piece)
    {
        var frames = new List<byte[]>();
        var input = PipeReader.Create(new Pieces(bytes, piece), new(bufferSize: 16, minimumReadSize: 1));
        await FrameReader.RunAsync(
            input,
            (FrameHead head, in ReadOnlySequence<byte> body) =>
            {
                Assert.True(body.Length <= FrameFormat.MaxBodyBytes);
                frames.Add(RawFrames.BytesOf(head, body.ToArray()));
                return null;
            },
            CancellationToken.None);
        return frames;
    }

    [Fact]
    public Task Frames_are_the_same_however_their_bytes_arrive() => Gen.Select(s_frames, Gen.Int[1, 40]).SampleAsync(
        async (frames, piece) => Assert.Equal(frames, await ReadAsync([.. frames.SelectMany(frame => frame)], piece)), iter: 300);

    [Fact]
    public Task Damaged_and_cut_bytes_give_frames_or_a_clear_error() => FuzzAsync(3_000);

    [Fact(Explicit = true)]
    public Task Many_damaged_and_cut_bytes_give_frames_or_a_clear_error() => FuzzAsync(300_000);

    private static Task FuzzAsync(int cases) =>
        Gen.Select(s_frames, Gen.Select(Gen.Int.Positive, Gen.Byte).Array[0, 6], Gen.Int[0, 30], Gen.Int[1, 400])
        .SampleAsync(
            async (frames, changes, cut, piece) =>
            {
                byte[] bytes = [.. frames.SelectMany(frame => frame)];
                foreach (var (at, value) in changes)
                {
                    // Most of all where the first prefix and head are.
                    bytes[at % (at % 2 == 0 ? bytes.Length : Math.Min(bytes.Length, 24))] = value;
                }

                var error = await Record.ExceptionAsync(() => ReadAsync(bytes[..Math.Max(0, bytes.Length - cut)], piece));
                Assert.True(error is null or MalformedDataException, $"{error}");
                if (changes.Length == 0 && cut > 0 && cut < frames[^1].Length)
                {
                    Assert.Equal("The connection ended inside a frame.", error?.Message);
                }
            },
            iter: cases);

    [Fact]
    public async Task Work_that_blocks_its_thread_does_not_delay_the_next_frame()
    {
        var pipe = new Pipe();
        using var blocked = new Blocking();
        var second = new TaskCompletionSource();
        var reading = FrameReader.RunAsync(
            pipe.Reader, (FrameHead head, in ReadOnlySequence<byte> _) => head.Id == 1 || !second.TrySetResult() ? blocked : null, Stop);
        await pipe.Writer.WriteAsync(RawFrames.Call(1, "First"), Stop);
        await blocked.Began.Task.WaitAsync(Eventually.Deadline, Stop);
        await pipe.Writer.WriteAsync(RawFrames.Call(2, "Second"), Stop);
        await second.Task.WaitAsync(Eventually.Deadline, Stop);
        await pipe.Writer.CompleteAsync();
        await reading.WaitAsync(Eventually.Deadline, Stop);
    }

    private sealed class Blocking : IThreadPoolWorkItem, IDisposable
    {
        private readonly TaskCompletionSource _released = new();

        public TaskCompletionSource Began { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Execute()
        {
            Began.SetResult();
            _released.Task.Wait();
        }

        public void Dispose() => _released.SetResult();
    }

    private sealed class Pieces(byte[] bytes, int piece) : MemoryStream(bytes)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            new(Read(buffer.Span[..Math.Min(buffer.Length, piece)]));
    }
}
