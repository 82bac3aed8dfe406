using System.Runtime.CompilerServices;

namespace Quicksilver.Core;

/// <summary>The readers of one application host, which its settings, flags, clients and tables share. Thread-safe.</summary>
internal sealed class HostReaders
{
    private static readonly ConditionalWeakTable<object, HostReaders> s_ofHosts = new();

    private readonly Dictionary<(ReaderScope Scope, string Application), ReaderLoop> _readers = [];
    private readonly HashSet<string> _cacheFiles = [];

    public SharedLinks Links { get; } = new();

    /// <param name="host">Stands for the host while it is built: settings report before it has services.</param>
    public static HostReaders Of(object host) => s_ofHosts.GetValue(host, static _ => new());

    /// <summary>Throws if another reader has the file, because the two would overwrite each other's rows.</summary>
    /// <param name="file">A full path, or null for none.</param>
    public void ClaimCacheFile(string? file)
    {
        lock (_cacheFiles)
        {
            if (file is not null && !_cacheFiles.Add(file))
            {
                throw new InvalidOperationException(
                    $"CacheFile '{file}' is already used by other settings, flags or a table of this application. Give each a file of its own.");
            }
        }
    }

    /// <summary>Adds a part to its reader. The first part gives the reader its name and its period.</summary>
    public void Join(StateReporter part, TimeSpan period, TimeProvider time)
    {
        lock (_readers)
        {
            var key = (part.Source.Scope, part.Reader.Application);
            if (!_readers.TryGetValue(key, out var reader) || !reader.TryAdd(part))
            {
                _readers[key] = reader = new(period, time);
                reader.TryAdd(part);
                reader.Start();
            }
        }
    }
}
