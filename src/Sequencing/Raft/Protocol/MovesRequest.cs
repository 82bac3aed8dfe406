using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>Tells a member where members have moved. The answer is true if it belongs to that hub, and has the moves on its disk.</summary>
internal sealed record MovesRequest(ClusterUuid Cluster, HistoryId History, IReadOnlyList<MemberMove> Moves) : IRaftRequest<bool>
{
    private const int HeadBytes = ClusterUuid.SizeBytes + HistoryId.SizeBytes + sizeof(int);

    public int AnswerBytes => 1;

    /// <summary>Reads what follows the first byte. Throws <see cref="MalformedDataException"/>.</summary>
    public static async Task<MovesRequest> ReadAsync(PipeReader input, CancellationToken cancellation)
    {
        var head = new byte[HeadBytes];
        await input.FillAsync(head, cancellation).ConfigureAwait(false);
        var length = BinaryPrimitives.ReadInt32LittleEndian(head.AsSpan(HeadBytes - sizeof(int)));
        if (length is <= 0 or > MembershipText.MaxBytes)
        {
            throw new MalformedDataException($"A list of moves cannot have {length} bytes.");
        }

        var text = new byte[length];
        await input.FillAsync(text, cancellation).ConfigureAwait(false);
        return new(ClusterUuid.Read(head), HistoryId.Read(head.AsSpan(ClusterUuid.SizeBytes)), MemberAddresses.Parse(Encoding.ASCII.GetString(text)));
    }

    public void Write(IBufferWriter<byte> output)
    {
        var text = Encoding.ASCII.GetBytes(MemberAddresses.Encode(Moves));
        Span<byte> ids = stackalloc byte[ClusterUuid.SizeBytes + HistoryId.SizeBytes];
        Cluster.Write(ids);
        History.Write(ids[ClusterUuid.SizeBytes..]);
        output.WriteByte((byte)RaftRequestKind.Moves);
        output.Write(ids);
        output.WriteInt32(text.Length);
        output.Write(text);
    }

    public bool ReadAnswer(ReadOnlySpan<byte> answer) => answer[0] != 0;

    /// <summary>What the receiver does. Returns the answer.</summary>
    public bool ApplyTo(MemberAddresses addresses, StoreProgress own)
    {
        var isOfThisHub = own.Cluster == Cluster && own.Position.History == History;
        if (isOfThisHub)
        {
            addresses.Merge(Moves);
        }

        return isOfThisHub;
    }
}
