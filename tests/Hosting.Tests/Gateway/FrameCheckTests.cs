using System.Buffers;
using System.Net;
using System.Text;
using Orleans.Runtime;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Quicksilver.Core;
using Quicksilver.Grains;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: the gateway passes a frame only if it is a plain call of its connection's client to one of our grains. Method: frames in the layout
/// of Orleans with one thing wrong. All other tests of nodes show that the frames of real clients pass.
/// </summary>
public sealed class FrameCheckTests
{
    private const byte Object = 0x20, NamedObject = 0x30, End = 0xe0;

    private static readonly GrainId Client = GrainId.Create("sys.client", "0123456789abcdef0123456789abcdef");
    private static readonly Frame Good = new();

    [Fact]
    public void A_frame_with_one_thing_wrong_is_refused_for_that()
    {
        (Frame Frame, string? Problem)[] cases =
        [
            (Good, null),
            (Good with { Target = "sys.svc.manifest", Port = 30000 }, null),
            (Good with { Context = [0x48, 5, 3, (byte)'x'] }, null),
            (Good with { Sender = GrainId.Create("sys.client", "hosted-127.0.0.1:11111@1") }, "another sender"),
            (Good with { Sender = GrainId.Create("qs.hub", Client.Key.ToString()) }, "another sender"),
            (Good with { Target = "management" }, "another target"),
            (Good with { Target = "sys.client" }, "another target"),
            (Good with { Target = "sys.svc.clustering", Port = 30000 }, "another target"),
            (Good with { Target = "sys.svc.manifest", Port = 6379 }, "another target"),
            (Good with { Direction = 2 }, "not a call"),
            (Good with { Method = "System.Collections.Generic.List`1[[int]]" }, "no method"),
            (Good with { Arguments = [NamedObject, End] }, "name their types"),
            (Good with { Arguments = [.. Enumerable.Repeat(Object, 100), .. Enumerable.Repeat(End, 100)] }, "nested too deeply"),
            (Good with { Context = [NamedObject, End] }, "has objects"),
        ];
        foreach (var (frame, expected) in cases)
        {
            var problem = Check().ProblemOfNext(new(frame.ToBytes()), out _);
            Assert.True(expected is null ? problem is null : problem?.Contains(expected, StringComparison.Ordinal) == true, $"{frame}: {problem}");
        }
    }

    [Fact]
    public void A_frame_passes_only_when_it_is_whole_and_its_size_is_checked_before()
    {
        var bytes = Good.ToBytes();
        for (var count = 0; count <= bytes.Length; count++)
        {
            Assert.Null(Check().ProblemOfNext(new(bytes, 0, count), out var length));
            Assert.Equal(count == bytes.Length ? count : 0, length);
        }

        Assert.NotNull(Check().ProblemOfNext(new([1, 0, 0, 0, 0xff, 0xff, 0xff, 0x7f]), out _));
    }

    [Fact]
    public void A_client_id_belongs_to_one_certificate_until_its_last_connection_ends()
    {
        var (callers, shop, blog) = (new GatewayCallers(), PeerName.Parse("quicksilver://prod/shop"), PeerName.Parse("quicksilver://prod/blog"));
        Assert.True(callers.TryAdd(Client, shop) && callers.TryAdd(Client, shop));
        callers.Remove(Client);
        Assert.False(callers.TryAdd(Client, blog) || callers.TryAdd(Client, null));
        callers.Remove(Client);
        Assert.Null(callers.Find(Client));
    }

    private static FrameCheck Check() => new(Client, new Silo(), isLimited: () => true);

    private sealed record Frame
    {
        public GrainId Sender { get; init; } = Client;

        public string Target { get; init; } = "qs.shard";

        /// <summary>Of the target's silo; 0 for none.</summary>
        public int Port { get; init; }

        public uint Direction { get; init; } = 1;

        /// <summary>The value of its one entry; null for no request context.</summary>
        public byte[]? Context { get; init; }

        public string Method { get; init; } = "(\"inv\",[GrainReference],[qs.IShard],\"GetMany\")";

        public byte[] Arguments { get; init; } = [Object, End];

        public byte[] ToBytes()
        {
            var bytes = new ArrayBufferWriter<byte>();
            var header = Writer.Create(bytes, session: null!);
            header.WriteUInt32((Direction << 16) | (Context is null ? 0 : 0x10u));
            header.WriteInt64(1);
            foreach (var id in new[] { Sender.Type.Value, Sender.Key, IdSpan.Create(Target), IdSpan.Create("0") })
            {
                IdSpanCodec.WriteRaw(ref header, id);
            }

            header.WriteVarUInt32(0);
            var address = new ArrayBufferWriter<byte>();
            var silo = Writer.Create(address, session: null!);
            silo.WriteInt32(0);
            IPAddressCodec.WriteRaw(ref silo, IPAddress.Loopback);
            silo.WriteVarUInt32((uint)Port);
            silo.WriteInt32(0);
            silo.Commit();
            header.WriteVarUInt32(Port == 0 ? 0 : (uint)address.WrittenCount);
            header.Write(Port == 0 ? [] : address.WrittenSpan);

            // A small number is one byte: its double, plus one.
            header.Write(Context is null ? [] : [3, 5, (byte)'k', .. Context]);
            header.Commit();
            byte[] body = [NamedObject, 1, 0, 0, 0, 0, (byte)((2 * Method.Length) + 1), .. Encoding.ASCII.GetBytes(Method), .. Arguments, End];
            return [.. BitConverter.GetBytes(bytes.WrittenCount), .. BitConverter.GetBytes(body.Length), .. bytes.WrittenSpan, .. body];
        }
    }

    private sealed class Silo : ILocalSiloDetails
    {
        public string Name => "hub-0";

        public string ClusterId => "hub";

        public string DnsHostName => "localhost";

        public SiloAddress SiloAddress { get; } = SiloAddress.New(IPAddress.Loopback, 11111, 1);

        public SiloAddress GatewayAddress { get; } = SiloAddress.New(IPAddress.Loopback, 30000, 0);
    }
}
