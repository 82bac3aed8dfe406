using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Google.Protobuf;
using Quicksilver.Core.Protocol;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests.Frames;

/// <summary>One end of a connection that sends whatever it is told to, and reads only when it is asked to.</summary>
internal sealed class RawFrames(Stream stream) : IDisposable
{
    private readonly PipeReader _input = PipeReader.Create(stream);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>A connection on loopback, and its other end.</summary>
    public static async Task<(RawFrames Own, Stream Other)> PairAsync()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var own = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await own.ConnectAsync(listener.LocalEndpoint, Stop);
        return (new(new NetworkStream(own, ownsSocket: true)), new NetworkStream(await listener.AcceptSocketAsync(Stop), ownsSocket: true));
    }

    public static async Task<RawFrames> UpgradeAsync(Uri node)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(node, FrameFormat.Path))
        {
            Headers = { { "Connection", "Upgrade" }, { "Upgrade", FrameFormat.Protocol } },
        };
        var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Stop);
        Assert.Equal(HttpStatusCode.SwitchingProtocols, response.StatusCode);
        return new(await response.Content.ReadAsStreamAsync(Stop));
    }

    public static byte[] BytesOf(FrameHead head, ReadOnlySpan<byte> body = default)
    {
        var frame = new byte[FrameFormat.PrefixBytes + head.CalculateSize() + body.Length];
        body.CopyTo(frame.AsSpan(FrameFormat.WriteHead(frame, head, body.Length)));
        return frame;
    }

    public static byte[] Call(ulong id, string method, IMessage? request = null, string token = "") =>
        BytesOf(new() { Kind = FrameKind.Call, Id = id, Method = method, Token = token }, request?.ToByteArray());

    public async Task SendAsync(params IEnumerable<byte[]> frames) =>
        await stream.WriteAsync(frames.SelectMany(frame => frame).ToArray(), Stop);

    /// <summary>Null at the end of the connection.</summary>
    public async Task<(FrameHead Head, byte[] Body)?> ReceiveOrEndAsync()
    {
        while (true)
        {
            var result = await _input.ReadAsync(Stop).AsTask().WaitAsync(Eventually.Deadline, Stop);
            var buffer = result.Buffer;
            if (FrameFormat.TryRead(ref buffer, out var head, out var body))
            {
                var bytes = body.ToArray();
                _input.AdvanceTo(buffer.Start);
                return (head, bytes);
            }

            if (result.IsCompleted)
            {
                return null;
            }

            _input.AdvanceTo(buffer.Start, buffer.End);
        }
    }

    public async Task<FrameHead> ReceiveAsync() => Assert.NotNull(await ReceiveOrEndAsync()).Head;

    public void Dispose() => stream.Dispose();
}
