using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Client;

/// <summary>
/// What the gateway port answers in place of a <see cref="GatewayHello"/> while its node starts: the magic number, one line of text, and a line feed.
/// </summary>
internal static class GatewayStarting
{
    private const int MaxStepBytes = 512;

    private static ReadOnlySpan<byte> Magic => "QSSTART1"u8;

    /// <summary>
    /// The request for a hello. A node that is starting answers only if it gets all of these bytes.
    /// The line ends make text protocols answer at once instead of waiting for more.
    /// </summary>
    public static ReadOnlySpan<byte> Request => "QSHELLO1\r\n\r\nS"u8;

    public static byte[] Encode(string step) => [.. Magic, .. Encoding.UTF8.GetBytes(step.ReplaceLineEndings(" ")).Take(MaxStepBytes), (byte)'\n'];

    /// <summary>False if the bytes are something else. <paramref name="step"/> is null until the whole answer has arrived.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> received, out string? step)
    {
        step = null;
        if (!received.StartsWith(Magic[..Math.Min(received.Length, Magic.Length)]))
        {
            return false;
        }

        if (received.IndexOf((byte)'\n') is var end and >= 0)
        {
            step = string.Concat(Encoding.UTF8.GetString(received[Magic.Length..end]).Where(letter => !char.IsControl(letter)));
        }

        return step is not null || received.Length <= Magic.Length + MaxStepBytes;
    }
}
