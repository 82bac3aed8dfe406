using System.ComponentModel;
using System.Diagnostics;
using Quicksilver.Model;

namespace Quicksilver.Cli.Streams;

/// <summary>The browser of the user.</summary>
internal static class Desktop
{
    public static void TryOpen(Uri address)
    {
        if (!ThisProcess.HasDesktop)
        {
            return;
        }

        try
        {
            using var browser = Process.Start(new ProcessStartInfo(address.AbsoluteUri) { UseShellExecute = true });
        }
        catch (Win32Exception)
        {
            // There is none; the address is on the screen.
        }
    }
}
