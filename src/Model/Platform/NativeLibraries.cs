using System.Reflection;
using System.Runtime.InteropServices;

namespace Quicksilver.Model;

/// <summary>Loads the native libraries that are shipped with a program.</summary>
internal static class NativeLibraries
{
    /// <summary>
    /// Looks where the program's <c>deps.json</c> says and beside an assembly, and then asks the system. The current directory is not
    /// searched. Throws <see cref="DllNotFoundException"/>.
    /// </summary>
    /// <param name="name">Without prefix and extension. On a system with musl, <c>-musl</c> is appended.</param>
    public static IntPtr Load(string name, Assembly owner) => NativeLibrary.Load(
        RuntimeInformation.RuntimeIdentifier.Contains("musl", StringComparison.Ordinal) ? $"{name}-musl" : name,
        owner, DllImportSearchPath.AssemblyDirectory);

    /// <summary>Throws <see cref="EntryPointNotFoundException"/>.</summary>
    public static IntPtr FindFunction(IntPtr library, string name) => NativeLibrary.GetExport(library, name);
}
