using Microsoft.Win32.SafeHandles;

namespace Quicksilver.Storage.Native;

/// <summary>A write batch in RocksDB's own memory, with room for an expected size.</summary>
internal sealed unsafe class NativeBatch : SafeHandleZeroOrMinusOneIsInvalid
{
    private readonly Database _database;

    public NativeBatch(Database database, int expectedBytes)
        : base(ownsHandle: true)
    {
        _database = database;
        SetHandle(NativeCall.Api.rocksdb_writebatch_create_with_params((UIntPtr)expectedBytes, 0, 0, 0));
    }

    public void Put(uint family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        fixed (byte* k = key, v = value)
        {
            NativeCall.Api.rocksdb_writebatch_put_cf(handle, _database.FamilyOf(family), k, (UIntPtr)key.Length, v, (UIntPtr)value.Length);
        }
    }

    public void Delete(uint family, ReadOnlySpan<byte> key)
    {
        fixed (byte* k = key)
        {
            NativeCall.Api.rocksdb_writebatch_delete_cf(handle, _database.FamilyOf(family), k, (UIntPtr)key.Length);
        }
    }

    public void DeleteRange(uint family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        fixed (byte* s = start, e = end)
        {
            NativeCall.Api.rocksdb_writebatch_delete_range_cf(
                handle, _database.FamilyOf(family), s, (UIntPtr)start.Length, e, (UIntPtr)end.Length);
        }
    }

    protected override bool ReleaseHandle()
    {
        NativeCall.Api.rocksdb_writebatch_destroy(handle);
        return true;
    }
}
