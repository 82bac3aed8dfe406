using System.Globalization;
using System.Net;

namespace Quicksilver.Model;

/// <summary>The TCP ports that are open in the network of a process. Linux only.</summary>
internal static class TcpListeners
{
    private const string Listening = "0A";

    /// <summary>Empty if the process has ended.</summary>
    public static List<(IPEndPoint Endpoint, bool IsOfProcess)> Read(int process)
    {
        try
        {
            var folder = FormattableString.Invariant($"/proc/{process}");
            var open = new DirectoryInfo($"{folder}/fd").EnumerateFileSystemInfos().Select(file => file.LinkTarget).ToHashSet();
            return
            [
                .. from line in new[] { $"{folder}/net/tcp", $"{folder}/net/tcp6" }.Where(File.Exists).SelectMany(File.ReadLines)
                   let cells = line.Split(' ', StringSplitOptions.RemoveEmptyEntries)
                   where cells[3] == Listening
                   select (EndpointOf(cells[1].Split(':')), open.Contains($"socket:[{cells[9]}]")),
            ];
        }
        catch (IOException)
        {
            return [];
        }
    }

    /// <summary>The kernel prints an address as words of 32 bits, in the byte order of the machine.</summary>
    private static IPEndPoint EndpointOf(string[] parts) => new(
        new IPAddress([.. parts[0].Chunk(8).SelectMany(word => BitConverter.GetBytes(Convert.ToUInt32(new string(word), 16)))]),
        int.Parse(parts[1], NumberStyles.HexNumber, CultureInfo.InvariantCulture));
}
