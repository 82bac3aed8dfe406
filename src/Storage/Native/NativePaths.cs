using System.Runtime.InteropServices;

namespace Quicksilver.Storage.Native;

/// <summary>Paths as RocksDB reads them on every system: UTF-8. The overloads of its binding that take a string pass the ANSI code page on Windows.</summary>
internal sealed class NativePaths(params string[] paths) : IDisposable
{
    public IntPtr[] Pointers { get; } = Array.ConvertAll(paths, Marshal.StringToCoTaskMemUTF8);

    public void Dispose() => Array.ForEach(Pointers, Marshal.FreeCoTaskMem);
}
