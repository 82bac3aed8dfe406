using System.Runtime.InteropServices;
using System.Text;
using System.Threading.Channels;

namespace Quicksilver.Testing;

/// <summary>
/// Links with a delay between network namespaces, for kernels without netem. Each place has a TUN device; this process reads the packets
/// sent there and writes them to the device of their destination when they are due. So connections are the kernel's own TCP, with
/// handshakes and slow start. The devices disappear with this process. Needs root.
/// </summary>
/// <param name="placeAt">Which number of an address, from 0, is its place.</param>
/// <param name="delayOf">One way, from a place to another; null drops the packet. Called for each packet, by several threads.</param>
internal sealed partial class DelayedLinks(int placeAt, Func<byte, byte, TimeSpan?> delayOf) : IAsyncDisposable
{
    /// <summary>The last number of the test's own address.</summary>
    public const byte Test = 254;

    private const int DestinationAt = 16;
    private const int HeaderBytes = 20;
    private const int MaxPacketBytes = 65_535;

    /// <summary>Read and write, non-blocking, and closed in child processes: a device exists as long as any process has it open.</summary>
    private const int OpenFlags = 0x80802;

    private const ulong SetInterface = 0x400454ca;
    private const short TunWithoutHeader = 0x1001;
    private const short Readable = 1;

    private readonly Dictionary<byte, int> _devices = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _running = [];

    /// <param name="delay">One way, between members, whose places end their addresses. Packets to and from the test have none.</param>
    public DelayedLinks(TimeSpan delay)
        : this(3, (from, to) => from == Test || to == Test ? TimeSpan.Zero : delay)
    {
    }

    /// <summary>Creates the device of a place, in this process's own namespace.</summary>
    public void Add(byte place, string name)
    {
        var device = Open("/dev/net/tun", OpenFlags);
        var request = new byte[40];
        Encoding.ASCII.GetBytes(name, request);
        BitConverter.TryWriteBytes(request.AsSpan(16), TunWithoutHeader);
        if (device < 0)
        {
            throw new InvalidOperationException($"/dev/net/tun cannot be opened: error {Marshal.GetLastPInvokeError()}.");
        }

        _devices.Add(place, device);
        if (Control(device, SetInterface, request) < 0)
        {
            throw new InvalidOperationException($"No device {name}: error {Marshal.GetLastPInvokeError()}.");
        }
    }

    /// <summary>Starts to carry packets. No place can be added any more.</summary>
    public void Start()
    {
        foreach (var (place, device) in _devices)
        {
            // A queue for each pair, or the packets of a short link would wait behind those of a long one.
            var queues = _devices.Keys.ToDictionary(to => to, _ => Channel.CreateUnbounded<(byte[], long)>(new() { SingleReader = true }));
            _running.Add(Task.Factory.StartNew(
                () => Receive(place, device, queues), _stop.Token, TaskCreationOptions.LongRunning, TaskScheduler.Default));
            _running.AddRange(queues.Select(queue => Task.Run(() => DeliverAsync(_devices[queue.Key], queue.Value.Reader))));
        }
    }

    private void Receive(byte place, int device, Dictionary<byte, Channel<(byte[], long)>> queues)
    {
        var packet = new byte[MaxPacketBytes];
        while (!_stop.IsCancellationRequested)
        {
            var wait = new PollRequest { Device = device, Events = Readable };
            if (Poll(ref wait, 1, 100) <= 0 || Read(device, packet, packet.Length) is var length && length < HeaderBytes)
            {
                continue;
            }

            var destination = packet[DestinationAt + placeAt];
            if (packet[0] >> 4 != 4 || !queues.TryGetValue(destination, out var queue) || delayOf(place, destination) is not { } delay)
            {
                continue;
            }

            if (delay == TimeSpan.Zero)
            {
                _ = Write(_devices[destination], packet, length);
            }
            else
            {
                var due = TimeProvider.System.GetTimestamp() + (long)(delay.TotalSeconds * TimeProvider.System.TimestampFrequency);
                queue.Writer.TryWrite((packet[..(int)length], due));
            }
        }
    }

    private async Task DeliverAsync(int device, ChannelReader<(byte[] Packet, long Due)> queue)
    {
        await foreach (var (packet, due) in queue.ReadAllAsync(_stop.Token))
        {
            if (TimeProvider.System.GetElapsedTime(TimeProvider.System.GetTimestamp(), due) is var left && left > TimeSpan.Zero)
            {
                await Task.Delay(left, _stop.Token);
            }

            _ = Write(device, packet, packet.Length);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await ((Task)Task.WhenAll(_running)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var device in _devices.Values)
        {
            _ = Close(device);
        }

        _stop.Dispose();
    }

    [StructLayout(LayoutKind.Sequential)]
    private struct PollRequest
    {
        public int Device;
        public short Events;
        public short Returned;
    }

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    private static partial int Control(int device, ulong request, byte[] argument);

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(ref PollRequest request, nuint count, int milliseconds);

    [LibraryImport("libc", EntryPoint = "read")]
    private static partial nint Read(int device, byte[] buffer, nint length);

    [LibraryImport("libc", EntryPoint = "write")]
    private static partial nint Write(int device, byte[] buffer, nint length);

    [LibraryImport("libc", EntryPoint = "close")]
    private static partial int Close(int device);
}
