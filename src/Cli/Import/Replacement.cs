using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli.Import;

/// <summary>
/// Makes a keyspace, or what is below a prefix of it, what the file says: finds the keys that the file lacks. Keeps 16 bytes of each key of the file,
/// not the keys: their hashes are alike for two keys about as often as a disk lies, and then a key too many stays.
/// </summary>
internal sealed class Replacement(Invocation run, IKeyspace keyspace, ReadOnlyMemory<byte> prefix, FileStream file)
{
    /// <summary>About 400 MB.</summary>
    private const int MaxKeys = 10_000_000;

    private readonly (long Length, DateTime Written) _begun = StateOf(file);
    private readonly HashSet<UInt128> _there = [];

    /// <summary>Why the file does not tell which keys are missing; null where it does.</summary>
    public string? Problem => _there.Count == 0 ? "the file has no records" : StateOf(file) != _begun ? "the file was changed while it was read" : null;

    /// <summary>Keys that were there when <see cref="MissingAsync"/> last looked.</summary>
    public long Keys { get; private set; }

    public void Add(Key key)
    {
        if (_there.Add(HashOf(key)) && _there.Count > MaxKeys)
        {
            throw new InvalidDataException($"The file has more than {MaxKeys} keys, too many for --delete-missing. Import it in parts, with --prefix.");
        }
    }

    /// <summary>The keys that are there and that the file lacks.</summary>
    public async IAsyncEnumerable<Key> MissingAsync()
    {
        var options = new ScanOptions { Prefix = prefix, PageSize = Limits.MaxScanRows, Read = ReadOptions.Linearizable };
        Keys = 0;
        await foreach (var row in keyspace.ScanKeysAsync(options, run.Cancellation))
        {
            Keys++;
            if (!_there.Contains(HashOf(row.Key)))
            {
                yield return row.Key;
            }
        }
    }

    /// <summary>Keys of the whole keyspace, also those outside of the prefix; of more than a guard counts perhaps not all.</summary>
    public async Task<long> CountAllAsync() => prefix.IsEmpty ? Keys : await DeleteGuard.CountKeysAsync(run, keyspace);

    private static (long Length, DateTime Written) StateOf(FileStream file) => (file.Length, File.GetLastWriteTimeUtc(file.SafeFileHandle));

    private static UInt128 HashOf(Key key)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(key.Span, hash);
        return MemoryMarshal.Read<UInt128>(hash);
    }
}
