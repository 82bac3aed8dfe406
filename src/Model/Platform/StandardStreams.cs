using System.Text;

namespace Quicksilver.Model;

/// <summary>
/// The standard streams as UTF-8 on every system. Files and pipes get the bytes as they are. A console of Windows has a code page of its own, which
/// belongs to the shell and is not changed: text is converted instead.
/// </summary>
internal static class StandardStreams
{
    /// <summary>The keys that end typed input.</summary>
    public static string EndOfInput => OperatingSystem.IsWindows() ? "Ctrl-Z and Enter" : "Ctrl-D";

    public static Stream OpenInput() => OperatingSystem.IsWindows() && !Console.IsInputRedirected
        ? Encoding.CreateTranscodingStream(Console.OpenStandardInput(), Console.InputEncoding, Encoding.UTF8)
        : Console.OpenStandardInput();

    /// <summary>Its writes throw <see cref="ReaderGoneException"/> once the other end of a pipe is closed.</summary>
    public static Stream OpenOutput() => OperatingSystem.IsWindows() && !Console.IsOutputRedirected
        ? ToWindowsConsole(Console.OpenStandardOutput)
        : new StandardOutput(1, mayFail: false);

    /// <summary>A message that cannot be written, to a full disk or a closed descriptor, is lost: the exit code says more, and must not change by it.</summary>
    public static TextWriter OpenErrors()
    {
        var stream = !OperatingSystem.IsWindows() ? new StandardOutput(2, mayFail: true)
            : Console.IsErrorRedirected ? Console.OpenStandardError()
            : ToWindowsConsole(Console.OpenStandardError);
        return TextWriter.Synchronized(new StreamWriter(stream) { AutoFlush = true });
    }

    private static Stream ToWindowsConsole(Func<Stream> open)
    {
        // Before it is opened. With UTF-16, and only with it, the runtime writes characters and leaves the code page alone.
        Console.OutputEncoding = Encoding.Unicode;
        return Encoding.CreateTranscodingStream(open(), Encoding.Unicode, Encoding.UTF8);
    }
}
