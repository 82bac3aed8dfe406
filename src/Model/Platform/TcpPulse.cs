using System.Buffers.Binary;
using System.Net.Sockets;

namespace Quicksilver.Model;

/// <summary>What Linux knows of a connection.</summary>
/// <param name="RoundTrip">As the system measures it; zero where it has not yet.</param>
/// <param name="Acknowledged">Bytes that have arrived at the other side's system, since the beginning.</param>
/// <param name="IsDelivered">True where nothing is on its way.</param>
internal readonly record struct TcpPulse(TimeSpan RoundTrip, ulong Acknowledged, bool IsDelivered)
{
    // TCP_INFO of struct tcp_info, <linux/tcp.h>: fields are only added at its end.
    private const int Tcp = 6;
    private const int Info = 11;
    private const int UnackedAt = 24;
    private const int RoundTripAt = 68;
    private const int AcknowledgedAt = 120;
    private const int NotSentAt = 144;

    /// <summary>Null on other systems, and where the connection is closed.</summary>
    public static TcpPulse? Of(Socket socket)
    {
        if (!OperatingSystem.IsLinux())
        {
            return null;
        }

        Span<byte> info = stackalloc byte[NotSentAt + sizeof(uint)];
        try
        {
            if (socket.GetRawSocketOption(Tcp, Info, info) < info.Length)
            {
                return null;
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return null;
        }

        // The kernel's byte order is the machine's, and .NET runs on little-endian ones.
        return new(
            TimeSpan.FromMicroseconds(BinaryPrimitives.ReadUInt32LittleEndian(info[RoundTripAt..])),
            BinaryPrimitives.ReadUInt64LittleEndian(info[AcknowledgedAt..]),
            BinaryPrimitives.ReadUInt32LittleEndian(info[UnackedAt..]) == 0 && BinaryPrimitives.ReadUInt32LittleEndian(info[NotSentAt..]) == 0);
    }
}
