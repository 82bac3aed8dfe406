using System.Runtime.InteropServices;
using System.Runtime.Loader;
using LightningDB;

namespace Quicksilver.InProcess;

/// <summary>An LMDB with the same keys as the replica, and values of the same length.</summary>
internal sealed class Lmdb(string directory, Keys keys, int valueBytes) : IDisposable
{
    // Readers have a transaction each, whichever thread ends it.
    private const EnvironmentOpenFlags Flags = EnvironmentOpenFlags.NoSync | EnvironmentOpenFlags.NoThreadLocalStorage;

    private readonly LightningEnvironment _environment = new(directory, new EnvironmentConfiguration { MapSize = 1L << 36 });
    private LightningDatabase? _database;

    // The library in the package needs glibc 2.38, which Debian 12 has not. Where it does not load, that of the system is taken.
    static Lmdb() => AssemblyLoadContext.Default.ResolvingUnmanagedDll += (_, name) => name == "lmdb" && NativeLibrary.TryLoad("liblmdb.so.0", out var library) ? library : 0;

    public void Fill(int seed)
    {
        _environment.Open(Flags);
        using var writing = _environment.BeginTransaction();
        _database = writing.OpenDatabase();
        var (random, value) = (new Random(seed), new byte[valueBytes]);
        for (var i = 0; i < keys.Count; i++)
        {
            random.NextBytes(value);
            writing.Put(_database, keys.Key(i), value).ThrowOnError();
        }

        writing.Commit().ThrowOnError();

        // Else the kernel would write the pages while reads are measured.
        _environment.Flush(force: true).ThrowOnError();
    }

    public IReader NewReader() => new Reader(_environment.BeginTransaction(TransactionBeginFlags.ReadOnly), _database!, keys, valueBytes);

    public void Dispose()
    {
        _database?.Dispose();
        _environment.Dispose();
    }

    /// <summary>Renews its transaction for each get, so that it sees the latest write as <c>TryGet</c> does.</summary>
    private sealed class Reader(LightningTransaction reading, LightningDatabase database, Keys keys, int valueBytes) : IReader, IDisposable
    {
        private readonly byte[] _value = new byte[valueBytes];

        public bool Read(int key)
        {
            reading.Reset();
            reading.Renew();
            var (code, _, value) = reading.Get(database, keys.Key(key));
            return code == MDBResultCode.Success && value.AsSpan().Length == _value.Length && value.AsSpan().TryCopyTo(_value);
        }

        public void Dispose() => reading.Dispose();
    }
}
