using System.Buffers;
using System.Buffers.Binary;
using Google.Protobuf;
using Grpc.Core;

namespace Quicksilver.Core.Protocol;

/// <summary>
/// A frame is the length of its head (2 bytes) and of its body (4 bytes), little-endian, then a <see cref="FrameHead"/>, then the
/// body.
/// </summary>
internal static class FrameFormat
{
    /// <summary>Where a connection is upgraded. It is beside the methods of the service, so that a proxy can treat all alike.</summary>
    public const string Path = "/quicksilver.sdk.v1.Node/frames";

    /// <summary>The value of the header <c>Upgrade</c>. A change that an older side cannot ignore needs a new one.</summary>
    public const string Protocol = "quicksilver-frames/1";

    public const int PrefixBytes = 6;
    public const int MaxHeadBytes = 16 * 1024;

    /// <summary>Small, so that no frame delays the next one for long. A call with a larger request or response is left to gRPC.</summary>
    public const int MaxBodyBytes = 64 * 1024;

    /// <summary>
    /// A client sends no larger request as a frame. So the outcomes of a merged write nearly always fit into one, also with a reason
    /// for each; otherwise they would be unknown.
    /// </summary>
    public const int MaxRequestBytes = 16 * 1024;

    /// <summary>Of all parts of one call. So neither side needs more memory than this for a consumer that does not keep up.</summary>
    public const int MaxPartsBytes = 64 * 1024;

    public const int MaxFrameBytes = PrefixBytes + MaxHeadBytes + MaxBodyBytes;

    /// <summary>Calls of one connection that the client has not got the answer to.</summary>
    public const int MaxCalls = 1_024;

    private const int MaxDetailLength = 2_000;

    [ThreadStatic]
    private static Body? t_body;

    /// <summary>
    /// Takes the first frame from a buffer; false if it is not complete. Throws <see cref="MalformedDataException"/>, for a wrong
    /// size as soon as the prefix is there.
    /// </summary>
    /// <param name="body">A part of the buffer.</param>
    public static bool TryRead(ref ReadOnlySequence<byte> buffer, out FrameHead head, out ReadOnlySequence<byte> body)
    {
        (head, body) = (null!, default);
        if (buffer.Length < PrefixBytes)
        {
            return false;
        }

        Span<byte> prefix = stackalloc byte[PrefixBytes];
        buffer.Slice(0, PrefixBytes).CopyTo(prefix);
        var headBytes = BinaryPrimitives.ReadUInt16LittleEndian(prefix);
        var bodyBytes = BinaryPrimitives.ReadUInt32LittleEndian(prefix[2..]);
        if (headBytes > MaxHeadBytes || bodyBytes > MaxBodyBytes)
        {
            throw new MalformedDataException(
                $"A frame has a head of {headBytes} bytes and a body of {bodyBytes}; the limits are {MaxHeadBytes} and {MaxBodyBytes}.");
        }

        if (buffer.Length < PrefixBytes + headBytes + bodyBytes)
        {
            return false;
        }

        try
        {
            head = FrameHead.Parser.ParseFrom(buffer.Slice(PrefixBytes, headBytes));
        }
        catch (InvalidProtocolBufferException)
        {
            throw new MalformedDataException("The head of a frame is not a message of frames.proto.");
        }

        body = buffer.Slice(PrefixBytes + headBytes, bodyBytes);
        buffer = buffer.Slice(body.End);
        return true;
    }

    /// <summary>Writes a frame without its body, and returns where the body begins.</summary>
    public static int WriteHead(Span<byte> target, FrameHead head, int bodyBytes)
    {
        var headBytes = head.CalculateSize();
        BinaryPrimitives.WriteUInt16LittleEndian(target, (ushort)headBytes);
        BinaryPrimitives.WriteInt32LittleEndian(target[2..], bodyBytes);
        head.WriteTo(target.Slice(PrefixBytes, headBytes));
        return PrefixBytes + headBytes;
    }

    /// <summary>Parses a request or response. Throws <see cref="InvalidProtocolBufferException"/>.</summary>
    public static T ReadBody<T>(Marshaller<T> marshaller, in ReadOnlySequence<byte> body)
    {
        var context = t_body ??= new();
        context.Bytes = body;
        var message = marshaller.ContextualDeserializer(context);
        context.Bytes = default;
        return message;
    }

    /// <summary>Wraps a response that has not come by gRPC, for a generated client.</summary>
    public static AsyncUnaryCall<T> CallOf<T>(Task<T> response) => new(
        response, static _ => Task.FromResult(Metadata.Empty), static _ => Status.DefaultSuccess, static _ => Metadata.Empty,
        static _ => { }, response);

    /// <summary>The head that carries the error of a call.</summary>
    public static FrameHead ErrorOf(ulong id, RpcException error)
    {
        var detail = error.Status.Detail;
        var head = new FrameHead
        {
            Kind = FrameKind.Error, Id = id, Status = (int)error.StatusCode, Detail = detail[..Math.Min(detail.Length, MaxDetailLength)],
        };
        head.AddFields(error.Trailers);
        return head;
    }

    /// <summary>The error that a head carries. A failed call must not look like one that succeeded, so its status is never OK.</summary>
    public static RpcException ToException(this FrameHead head) =>
        new(new(head.Status == (int)StatusCode.OK ? StatusCode.Unknown : (StatusCode)head.Status, head.Detail), head.ToMetadata());

    public static void AddFields(this FrameHead head, Metadata? metadata)
    {
        for (var i = 0; i < metadata?.Count; i++)
        {
            head.Fields.Add(new FrameField { Name = metadata[i].Key, Value = metadata[i].Value });
        }
    }

    /// <summary>Throws <see cref="MalformedDataException"/> for a name that gRPC does not permit.</summary>
    public static Metadata ToMetadata(this FrameHead head)
    {
        if (head.Fields.Count == 0)
        {
            return Metadata.Empty;
        }

        try
        {
            return [.. head.Fields.Select(field => new Metadata.Entry(field.Name, field.Value))];
        }
        catch (ArgumentException)
        {
            throw new MalformedDataException("A field of a frame has an invalid name.");
        }
    }

    private sealed class Body : DeserializationContext
    {
        public ReadOnlySequence<byte> Bytes { get; set; }

        public override int PayloadLength => (int)Bytes.Length;

        public override ReadOnlySequence<byte> PayloadAsReadOnlySequence() => Bytes;
    }
}
