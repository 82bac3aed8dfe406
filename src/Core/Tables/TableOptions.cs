using System.Text;
using System.Text.Json.Serialization.Metadata;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Options of a live table.</summary>
public sealed class TableOptions<T>
{
    private List<TableIndex<T>> _indexes = [];

    /// <summary>Only keys that start with this text. The table has the whole keys, with the prefix. Default: all keys.</summary>
    public string Prefix { get; set; } = "";

    /// <summary>
    /// The key of the table's service, and its name in logs, metrics and health checks. Default: the keyspace, or <c>KEYSPACE/PREFIX</c>.
    /// </summary>
    public string? Name { get; set; }

    /// <summary>
    /// Turns an entry into a value, and throws or returns null for an invalid one. Default: a <c>string</c> is the text, a <c>byte[]</c>
    /// the bytes, an <c>Entry</c> the entry, and any other type is read as by <c>GetJsonAsync</c>.
    /// </summary>
    public Func<Entry, T?>? Parse { get; set; }

    /// <summary>Like <see cref="Parse"/> and in its place, for a function that needs the key too. Default none.</summary>
    public Func<string, Entry, T?>? ParseWithKey { get; set; }

    /// <summary>Reads the JSON without reflection, as trimming and native AOT require, or with other settings. Default none.</summary>
    public JsonTypeInfo<T>? JsonType { get; set; }

    /// <summary>Returns false for a parsed value that the application cannot use. Default: all values are valid.</summary>
    public Func<T, bool>? Validate { get; set; }

    /// <summary>Like <see cref="Validate"/>, for a check that needs the key too. If both are set, a value must pass both. Default none.</summary>
    public Func<string, T, bool>? ValidateWithKey { get; set; }

    /// <summary>The indexes that each state has, for <see cref="TableState{T}.Find"/>. Default none.</summary>
    public IList<TableIndex<T>> Indexes => _indexes;

    /// <summary>
    /// A file for the rows, for a start while no node answers. A later start fetches only the changes. The file is not encrypted.
    /// Processes with the same keyspace and prefix may share it. Default none.
    /// </summary>
    public string? CacheFile { get; set; }

    /// <summary>Starts without waiting for the first load. <c>Current</c> throws until <c>IsLoaded</c> is true. Default false.</summary>
    public bool Optional { get; set; }

    /// <summary>
    /// The start fails if neither the first load nor the snapshot of an embedded replica makes progress for this long. 1 ms to 24 hours.
    /// Default 15 s.
    /// </summary>
    public TimeSpan StartTimeout { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// The limit for the stored bytes of all keys and values, plus 64 for each key. Above it, the table keeps its last state, and
    /// tries again after further changes, and at least once a minute. Default 256 MiB.
    /// </summary>
    public long MaxBytes { get; set; } = 256L << 20;

    internal string? CachePath => string.IsNullOrEmpty(CacheFile) ? null : Path.GetFullPath(CacheFile);

    internal TableOptions<T> Copy()
    {
        var copy = (TableOptions<T>)MemberwiseClone();
        (copy._indexes, copy.CacheFile) = ([.. _indexes.Distinct()], CachePath);
        return copy;
    }

    internal string NameIn(KeyspaceName keyspace) => Name ?? (Prefix.Length == 0 ? keyspace.Value : $"{keyspace}/{Prefix}");

    internal void ThrowIfUnusable()
    {
        var problem = this switch
        {
            { Prefix: null } => "Prefix is null; leave it empty for all keys",
            _ when Encoding.UTF8.GetByteCount(Prefix) > Limits.MaxKeyBytes => $"Prefix has more than {Limits.MaxKeyBytes} bytes",
            { Parse: not null, JsonType: not null } => "both Parse and JsonType are set; remove one",
            { ParseWithKey: not null } and ({ Parse: not null } or { JsonType: not null }) => "ParseWithKey is set beside Parse or JsonType; remove one",
            _ when _indexes.Contains(null!) => "one of the Indexes is null; a static field may not have its value yet",
            { MaxBytes: <= 0 } => $"MaxBytes is {MaxBytes}; it must be positive",
            _ when Deadline.Problem(StartTimeout) is not null => $"StartTimeout is {StartTimeout}; it must be 1 ms to 24 hours",
            _ => null,
        };
        if (problem is not null)
        {
            throw new ArgumentException($"Invalid options of a table: {problem}.");
        }
    }
}
