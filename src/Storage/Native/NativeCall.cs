using System.Runtime.InteropServices;

namespace Quicksilver.Storage.Native;

/// <summary>The one gate for errors of native calls: none is ever ignored.</summary>
internal static class NativeCall
{
    public static RocksDbApi Api => Library.Api;

    /// <summary>The first use of <see cref="Api"/>. Throws <see cref="StorageException"/> (Io) if there is no native library that this system can load.</summary>
    public static RocksDbApi Load()
    {
        try
        {
            return Api;
        }
        catch (TypeInitializationException e)
        {
            throw new StorageException(
                StorageFault.Io,
                $"Cannot load the native library of RocksDB on {RuntimeInformation.RuntimeIdentifier}. It must be among the files of the program, and exists only for "
                    + "Linux with glibc 2.34 or musl, macOS and win-x64. Build for one of these systems (docs/limits.md#systems), then restart this node.",
                e) { HasAdvice = true };
        }
    }

    /// <summary>Throws when a native call reported an error, and frees its text.</summary>
    public static void Check(IntPtr error, string doing)
    {
        if (error == IntPtr.Zero)
        {
            return;
        }

        var text = Marshal.PtrToStringUTF8(error) ?? "unknown error";
        Api.rocksdb_free(error);
        throw ToException(text, doing);
    }

    /// <summary>True where RocksDB left a key out, because the values before it were too large together; frees the text then.</summary>
    public static bool IsAborted(IntPtr error) => Is(error, "Operation aborted"u8);

    /// <summary>True if RocksDB left a write out, because it would have had to wait; frees the text then.</summary>
    public static bool IsIncomplete(IntPtr error) => Is(error, "Result incomplete"u8);

    /// <summary>True if RocksDB cannot do it now, and could later; frees the text then.</summary>
    public static bool IsBusy(IntPtr error) => Is(error, "Operation failed. Try again."u8);

    private static unsafe bool Is(IntPtr error, ReadOnlySpan<byte> status)
    {
        if (error == IntPtr.Zero || !MemoryMarshal.CreateReadOnlySpanFromNullTerminated((byte*)error).StartsWith(status))
        {
            return false;
        }

        Api.rocksdb_free(error);
        return true;
    }

    public static StorageException ToException(string text, string doing)
    {
        var fault = text.StartsWith("Corruption", StringComparison.Ordinal) ? StorageFault.Corrupt
            : text.Contains("lock", StringComparison.OrdinalIgnoreCase) && text.Contains("LOCK", StringComparison.Ordinal) ? StorageFault.InUse
            : StorageFault.Io;
        return new StorageException(fault, $"{doing}: {text}");
    }

    private static class Library
    {
        public static readonly RocksDbApi Api;

        // Explicit, so that it runs at the first use and not before, inside of the handler in Load. The version is that of the package.
        static Library() => Api = NativeImport.Importers.Import<RocksDbApi>(new ShippedLibrary(), "rocksdb", Version, suppressUnload: true);

        private static string Version => typeof(RocksDbSharp.Native).Assembly.GetName().Version!.ToString(3);
    }
}
