using System.Runtime.InteropServices;
using NativeImport;
using Quicksilver.Model;

namespace Quicksilver.Storage.Native;

/// <summary>
/// Gives the binding of RocksDB the native library that belongs to this program. The binding's own search starts in the current
/// directory, where it could find the library of another version, or any other code.
/// </summary>
internal sealed class ShippedLibrary : INativeLibImporter
{
    private readonly IntPtr _handle = NativeLibraries.Load("rocksdb", typeof(RocksDbSharp.Native).Assembly);

    public IntPtr LoadLibrary(string name) => _handle;

    public IntPtr GetProcAddress(IntPtr lib, string entryPoint) => NativeLibraries.FindFunction(lib, entryPoint);

    public object GetDelegate(IntPtr lib, string entryPoint, Type delegateType) =>
        Marshal.GetDelegateForFunctionPointer(GetProcAddress(lib, entryPoint), delegateType);

    public string Translate(string name, string suffix = "") => name;

    public void FreeLibrary(IntPtr lib)
    {
        // The library stays loaded until the process ends.
    }
}
