using System.Buffers;
using System.Net;
using Orleans.Runtime;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.WireProtocol;
using Quicksilver.Api;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Checks the frames of one client, in the layout that Orleans has had since version 7: the lengths of header and body, the header,
/// and the body. A frame that it does not understand has a problem.
/// </summary>
/// <param name="isLimited">Whether the client has limited rights now. Other clients may have any values in their request context.</param>
internal sealed class FrameCheck(GrainId client, ILocalSiloDetails silo, Func<bool> isLimited)
{
    private const int MaxNameBytes = 512;
    private const uint Request = 1, OneWay = 3;

    [Flags]
    private enum Has : uint
    {
        RequestContext = 0x10,
        InterfaceVersion = 0x20,
        InterfaceType = 0x40,
        CacheUpdates = 0x80,
        TimeToLive = 0x100,
    }

    /// <summary>Is asked when a limited client has objects in its request context. The mode of certificates may only log that.</summary>
    public Func<bool> RefusesObjects { get; init; } = () => true;

    /// <summary>What is wrong with the first frame of some bytes, or null.</summary>
    /// <param name="length">Of the frame; 0 if it has not arrived whole.</param>
    public string? ProblemOfNext(ReadOnlySequence<byte> bytes, out long length)
    {
        length = 0;
        var lengths = new SequenceReader<byte>(bytes);
        if (!lengths.TryReadLittleEndian(out int header) || !lengths.TryReadLittleEndian(out int body))
        {
            return null;
        }

        if (header is <= 0 or > Limits.MaxMessageHeaderBytes || body is <= 0 or > Limits.MaxMessageBytes)
        {
            return "a message is empty or too large";
        }

        if (lengths.Remaining < header + body)
        {
            return null;
        }

        length = lengths.Consumed + header + body;
        try
        {
            return ProblemOfHeader(bytes.Slice(lengths.Consumed, header)) ?? ProblemOfBody(bytes.Slice(lengths.Consumed + header, body));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return "a message cannot be read";
        }
    }

    private string? ProblemOfHeader(ReadOnlySequence<byte> header)
    {
        var reader = Reader.Create(header, session: null!);
        var fields = reader.ReadUInt32();
        var has = (Has)fields;
        if (((fields >> 16) & 0xff) is not (Request or OneWay) || has.HasFlag(Has.CacheUpdates))
        {
            return "a message is not a call";
        }

        // The id of the call.
        reader.Skip(sizeof(long));
        if (!Is(ref reader, client.Type.Value) || !Is(ref reader, client.Key))
        {
            return "a call names another sender";
        }

        var target = ReadId(ref reader, out _);
        ReadId(ref reader, out _);
        ReadBlock(ref reader);
        var address = ReadBlock(ref reader);

        // The second is the manifest of this gateway, and the third the node service, for which the call filter admits only peers.
        var isService = target.SequenceEqual("sys.svc.manifest"u8) || target.StartsWith("sys.svc.user."u8);
        if (!target.StartsWith("qs."u8) && !(isService && IsOwn(address)))
        {
            return "a call is for another target than Quicksilver's grains";
        }

        reader.Skip(has.HasFlag(Has.TimeToLive) ? sizeof(int) : 0);
        _ = has.HasFlag(Has.InterfaceType) ? ReadId(ref reader, out _) : default;
        _ = has.HasFlag(Has.InterfaceVersion) ? reader.ReadVarUInt32() : 0;
        var hasObjects = has.HasFlag(Has.RequestContext) && isLimited() && !IsPlainContext(ref reader);
        return hasObjects && RefusesObjects() ? "a request context has objects" : null;
    }

    private static bool IsPlainContext(ref Reader<ReadOnlySequenceInput> reader)
    {
        // Orleans makes room for the entries before it reads them.
        for (var left = reader.ReadVarUInt32(); left > 0; left--)
        {
            var keyBytes = reader.ReadVarUInt32() - 1;
            if (keyBytes > MaxNameBytes)
            {
                return false;
            }

            reader.Skip(keyBytes);
            if (!PlainFields.TrySkip(ref reader, depth: 0, takesText: true))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>The body is one object, whose type stands for the method. Its fields are the arguments.</summary>
    private static string? ProblemOfBody(ReadOnlySequence<byte> body)
    {
        var reader = Reader.Create(body, session: null!);
        if (new Tag(reader.ReadByte()) is not { WireType: WireType.TagDelimited, SchemaType: SchemaType.Encoded, FieldIdDelta: 0 } || reader.ReadByte() != 1)
        {
            return "a call names no method";
        }

        // The hash of the name. A backtick would begin the arguments of a generic type.
        reader.Skip(sizeof(int));
        var type = ReadBlock(ref reader);
        return !type.StartsWith("(\"inv\","u8) || type.Contains((byte)'`') ? "a call names no method"
            : PlainFields.TrySkip(ref reader, depth: 1) ? null
            : "the arguments of a call name their types, or are nested too deeply";
    }

    /// <summary>Orleans would pass a call for a service at any other address on to that address.</summary>
    private bool IsOwn(ReadOnlySpan<byte> encoded)
    {
        var reader = Reader.Create(encoded, session: null!);
        reader.Skip(sizeof(int));
        var named = SiloAddress.New(IPAddressCodec.ReadRaw(ref reader), (int)reader.ReadVarUInt32(), reader.ReadInt32());
        var isGateway = named.Endpoint.Address.Equals(silo.GatewayAddress.Endpoint.Address) || IPAddress.IsLoopback(named.Endpoint.Address);
        return named.Equals(silo.SiloAddress) || (isGateway && (named.Endpoint.Port, named.Generation) == (silo.GatewayAddress.Endpoint.Port, 0));
    }

    private static bool Is(ref Reader<ReadOnlySequenceInput> reader, IdSpan expected) =>
        ReadId(ref reader, out var hash).SequenceEqual(expected.AsSpan()) && hash == expected.GetHashCode();

    private static ReadOnlySpan<byte> ReadId(scoped ref Reader<ReadOnlySequenceInput> reader, out int hash)
    {
        var length = reader.ReadVarUInt32();
        hash = length == 0 ? 0 : reader.ReadInt32();
        return Read(ref reader, length);
    }

    private static ReadOnlySpan<byte> ReadBlock(scoped ref Reader<ReadOnlySequenceInput> reader) => Read(ref reader, reader.ReadVarUInt32());

    private static ReadOnlySpan<byte> Read(scoped ref Reader<ReadOnlySequenceInput> reader, uint length) =>
        length > MaxNameBytes ? throw new FormatException()
        : reader.TryReadBytes((int)length, out var bytes) ? bytes
        : reader.ReadBytes(length);
}
