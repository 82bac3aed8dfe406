using System.Text;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>Which flags of a keyspace name which segments, by their whole keys. There is no index, so it reads the keyspace.</summary>
internal sealed class SegmentUse
{
    private const int MaxRows = 50_000;
    private const int MaxBytes = 64 << 20;
    private const int MaxListed = 20;

    private readonly SortedDictionary<string, IReadOnlyList<string>> _flags = new(StringComparer.Ordinal);
    private readonly HashSet<string> _segments = [];

    /// <summary>False if the keyspace is too large, or the caller may read only a part of it.</summary>
    public bool IsComplete { get; private set; } = true;

    public IReadOnlyCollection<string> Segments => _segments;

    /// <param name="near">A key. If the caller may not read all keys, the widest permitted folder above this one is read.</param>
    /// <param name="read">Null for the reads of the session.</param>
    public static async Task<SegmentUse> ReadAsync(IKeyspace keyspace, string near, CancellationToken cancellation, ReadOptions? read = null)
    {
        var use = new SegmentUse();
        foreach (var folder in SegmentReader.PrefixesAbove(near))
        {
            try
            {
                await use.ScanAsync(keyspace, folder, read ?? ReadOptions.Session, cancellation).ConfigureAwait(false);
                break;
            }
            catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied)
            {
                use.IsComplete = false;
            }
        }

        return use;
    }

    /// <summary>The segments that a value names if it is a flag. It is quick for other values.</summary>
    public static IReadOnlyList<string> NamedBy(Key key, ReadOnlySpan<byte> value)
    {
        // The second form is UTF-16.
        var mayName = value.Length <= Limits.MaxValueBytes
            && ((value.IndexOf("segments"u8) >= 0 && value.IndexOf("roups\""u8) >= 0) || value.IndexOf("n\0t\0s\0/"u8) >= 0);
        return mayName ? Flag.Read(key.ToString(), TextFile.TextOf(value)).Segments : [];
    }

    /// <summary>The keys at which a flag can find a segment, the nearest first.</summary>
    public static IEnumerable<string> PlacesOf(string flag, string segment) =>
        Enumerable.Reverse(SegmentReader.PrefixesAbove(flag)).Select(folder => folder + segment);

    /// <summary>As "the flags 'a', 'b'".</summary>
    public static string Listed(IReadOnlyCollection<string> flags) =>
        $"the {(flags.Count == 1 ? "flag" : "flags")} '{string.Join("', '", flags.Take(MaxListed))}'"
        + (flags.Count > MaxListed ? $" and {flags.Count - MaxListed} more" : "");

    /// <summary>Applies changes that may not be written yet.</summary>
    /// <param name="changed">The segments that each changed key names.</param>
    public void Change(IReadOnlyDictionary<string, IReadOnlyList<string>> changed, Func<string, bool> isDeleted)
    {
        _flags.Keys.Where(flag => isDeleted(flag) || changed.ContainsKey(flag)).ToList().ForEach(flag => _flags.Remove(flag));
        foreach (var (flag, segments) in changed.Where(one => one.Value.Count > 0))
        {
            _flags[flag] = segments;
        }
    }

    /// <summary>The flags whose result depends on a segment with this key, in key order.</summary>
    public List<string> FlagsOf(string key) =>
        [.. _flags.Where(flag => flag.Value.Any(name => Reads(flag.Key, name, key))).Select(flag => flag.Key)];

    /// <summary>Those of <see cref="FlagsOf"/> that find no other segment of that name in the folders above them.</summary>
    public List<string> FlagsLeftWithout(string key, Func<string, bool> isWritten, Func<string, bool> isDeleted) => FlagsOf(key).FindAll(
        flag => !_flags[flag].Where(name => key.EndsWith(name, StringComparison.Ordinal)).SelectMany(name => PlacesOf(flag, name))
            .Any(place => isWritten(place) || (_segments.Contains(place) && !isDeleted(place))));

    /// <summary>The keys in any folder that an application with prefixes could read as a segment of this name.</summary>
    public IEnumerable<string> KeysOf(string segment) => _segments.Where(key => key.EndsWith(segment, StringComparison.Ordinal));

    /// <summary>An application with prefixes can also read a flag with the segment of a folder below or beside the flag.</summary>
    private bool Reads(string flag, string segment, string key)
    {
        if (!key.EndsWith(segment, StringComparison.Ordinal))
        {
            return false;
        }

        var nearest = PlacesOf(flag, segment).FirstOrDefault(place => place == key || _segments.Contains(place));
        return nearest is null || nearest == key || key.AsSpan().StartsWith(flag.AsSpan(0, flag.LastIndexOf('/') + 1));
    }

    private async Task ScanAsync(IKeyspace keyspace, string folder, ReadOptions read, CancellationToken cancellation)
    {
        var (rows, bytes) = (0, 0L);
        var options = new ScanOptions
        {
            Prefix = Encoding.UTF8.GetBytes(folder), PageSize = Limits.MaxScanRows, Read = read with { WithLargeValues = false },
        };
        await foreach (var row in keyspace.ScanAsync(options, cancellation).ConfigureAwait(false))
        {
            bytes += row.Entry.Value.Length;
            if (++rows > MaxRows || bytes > MaxBytes)
            {
                IsComplete = false;
                return;
            }

            var key = row.Key.ToString();
            if (NamedBy(row.Key, row.Entry.Value.Span) is [_, ..] segments)
            {
                _flags[key] = segments;
            }
            else if (Segment.IsName(key))
            {
                _segments.Add(key);
            }
        }
    }
}
