using System.Net.Sockets;
using System.Text;

namespace Quicksilver.Load;

/// <summary>
/// One watch on a bare socket, which only looks for a marker in the chunks of the response. An HTTP client would take as much of the shared
/// processors as the node does.
/// </summary>
internal sealed class WatchConnection : IDisposable
{
    private const int BufferBytes = 4_096;

    // No TIME_WAIT: the rounds would use up the ports.
    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp) { LingerState = new(true, 0) };
    private readonly byte[] _buffer = new byte[BufferBytes];

    /// <summary>Bytes left of the chunk with its line end; 0 within the size of the next one, which is in <see cref="_size"/>.</summary>
    private int _left;
    private int _size;
    private int _matched;

    /// <summary>What the watch waits for next. The first byte of its marker must not recur in it.</summary>
    public Arrival? Awaited { get; set; }

    /// <summary>Ends only by an exception.</summary>
    public async Task FollowAsync(Uri url, string? token)
    {
        var authorization = token is null ? "" : $"Authorization: Bearer {token}\r\n";
        await _socket.ConnectAsync(url.Host, url.Port);
        var request = $"GET {url.PathAndQuery} HTTP/1.1\r\nHost: {url.Authority}\r\n{authorization}\r\n";
        await _socket.SendAsync(Encoding.ASCII.GetBytes(request));
        var (length, head) = (0, -1);
        for (; head < 0; head = _buffer.AsSpan(0, length).IndexOf("\r\n\r\n"u8))
        {
            length += OrEnd(await _socket.ReceiveAsync(_buffer.AsMemory(length)));
        }

        if (!_buffer.AsSpan().StartsWith("HTTP/1.1 200"u8))
        {
            throw new IOException($"The node has rejected a watch: {Encoding.UTF8.GetString(_buffer, 0, length)}");
        }

        Read(_buffer.AsSpan((head + 4)..length));
        while (true)
        {
            length = OrEnd(await _socket.ReceiveAsync(_buffer.AsMemory()));
            Read(_buffer.AsSpan(0, length));
        }
    }

    public void Dispose() => _socket.Dispose();

    private static int OrEnd(int bytes) => bytes > 0 ? bytes : throw new IOException("The node has ended a watch.");

    private void Read(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            var taken = Math.Clamp(_left, 1, bytes.Length);
            if (_left > 0)
            {
                Search(bytes[..Math.Clamp(_left - 2, 0, taken)]);
                _left -= taken;
            }
            else if (bytes[0] == '\n')
            {
                (_left, _size) = (OrEnd(_size) + 2, 0);
            }
            else if (bytes[0] != '\r')
            {
                _size = (_size * 16) + (bytes[0] <= '9' ? bytes[0] - '0' : (bytes[0] | 0x20) - 'a' + 10);
            }

            bytes = bytes[taken..];
        }
    }

    private void Search(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty && Awaited is { Marker: var marker } arrival)
        {
            var at = _matched > 0 ? 0 : bytes.IndexOf(marker[0]);
            if (at < 0)
            {
                return;
            }

            var common = bytes[at..].CommonPrefixLength(marker.AsSpan(_matched));
            bytes = bytes[(at + common)..];
            _matched += common;
            if (_matched == marker.Length)
            {
                (Awaited, _matched) = (null, 0);
                arrival.Count();
            }
            else if (!bytes.IsEmpty)
            {
                _matched = 0;
            }
        }
    }
}

/// <summary>A text that some watches have not received yet.</summary>
internal sealed class Arrival(string marker, int watches)
{
    private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _left = watches;

    public byte[] Marker { get; } = Encoding.ASCII.GetBytes(marker);

    public Task Done => _done.Task;

    public void Count()
    {
        if (Interlocked.Decrement(ref _left) == 0)
        {
            _done.SetResult();
        }
    }
}
