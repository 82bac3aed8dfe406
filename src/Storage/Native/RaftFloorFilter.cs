using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Quicksilver.Core;

namespace Quicksilver.Storage.Native;

/// <summary>
/// The compaction filter of the column family <c>raft</c>. RocksDB cannot delete a chosen file of level 0, but it can compact one into nothing.
/// Invariant: it drops only entries up to the floor that the compacting thread has named. On any other thread it drops nothing.
/// </summary>
internal static unsafe class RaftFloorFilter
{
    [ThreadStatic]
    private static long t_floor;

    /// <summary>One for all databases of the process; never destroyed.</summary>
    public static IntPtr Handle { get; } = NativeCall.Api.rocksdb_compactionfilter_create(
        IntPtr.Zero,
        (IntPtr)(delegate* unmanaged<IntPtr, void>)&Destroy,
        (IntPtr)(delegate* unmanaged<IntPtr, int, byte*, nuint, IntPtr, nuint, IntPtr, IntPtr, IntPtr, byte>)&Drops,
        (IntPtr)(delegate* unmanaged<IntPtr, void*>)&Name);

    /// <summary>Compacts files without their entries up to <paramref name="floor"/>, which must be durable. Throws <see cref="StorageException"/>.</summary>
    public static void Compact(Database database, string[] files, LogIndex floor)
    {
        t_floor = floor.Value;
        try
        {
            database.CompactFiles(ColumnFamily.Raft, files, level: 0);
        }
        finally
        {
            t_floor = 0;
        }
    }

    [UnmanagedCallersOnly]
    private static byte Drops(IntPtr state, int level, byte* key, nuint keyBytes, IntPtr value, nuint valueBytes, IntPtr newValue, IntPtr newValueBytes, IntPtr isChanged) =>
        keyBytes == RaftRows.IndexBytes && BinaryPrimitives.ReadUInt64BigEndian(new(key, RaftRows.IndexBytes)) <= (ulong)t_floor ? (byte)1 : (byte)0;

    /// <summary>A UTF-8 literal ends with a zero, and never moves.</summary>
    [UnmanagedCallersOnly]
    private static void* Name(IntPtr state) => Unsafe.AsPointer(ref MemoryMarshal.GetReference("QuicksilverRaftFloor"u8));

    [UnmanagedCallersOnly]
    private static void Destroy(IntPtr state)
    {
        // It has no state.
    }
}
