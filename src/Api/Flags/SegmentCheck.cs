using Quicksilver.Client;
using Quicksilver.Flags;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>
/// Warns of changes that part a flag from its segments, before or after they are written. It reads nothing for changes of other keys.
/// </summary>
internal sealed class SegmentCheck
{
    /// <summary>More changes than this are those of a data set, and are not remembered.</summary>
    private const int MaxKeys = 10_000;

    /// <summary>The segments that each changed key names.</summary>
    private readonly Dictionary<string, IReadOnlyList<string>> _changed = [];
    private readonly HashSet<string> _deletedSegments = [];
    private readonly HashSet<string> _replacedSegments = [];

    /// <summary>All keys with this prefix are deleted; null for none.</summary>
    public string? DeletedPrefix { get; init; }

    private bool DeletesSegmentsByPrefix => DeletedPrefix is { } prefix && (Segment.IsName(prefix)
        || (prefix[(prefix.LastIndexOf('/') + 1)..] is ['s', 'e', 'g', ..] start
            && Segment.Prefix.StartsWith(start, StringComparison.Ordinal)));

    /// <param name="replaces">Whether the key is known to have had another value.</param>
    public SegmentCheck Put(Key key, ReadOnlySpan<byte> value, bool replaces = false)
    {
        if (_changed.Count < MaxKeys)
        {
            _changed[key.ToString()] = SegmentUse.NamedBy(key, value);
            _deletedSegments.Remove(key.ToString());
            if (replaces && Segment.IsName(key.ToString()))
            {
                _replacedSegments.Add(key.ToString());
            }
        }

        return this;
    }

    public SegmentCheck Delete(Key key)
    {
        Put(key, []);
        if (_deletedSegments.Count < MaxKeys && key.Span.IndexOf("segments/"u8) >= 0)
        {
            _deletedSegments.Add(key.ToString());
        }

        return this;
    }

    public async Task RunAsync(IKeyspace keyspace, Action<string> warn, CancellationToken cancellation)
    {
        foreach (var (flag, segment) in FindUnaccompanied())
        {
            if (await SegmentUse.PlacesOf(flag, segment).ToAsyncEnumerable()
                .AllAsync((key, stop) => IsMissingAsync(keyspace, key, stop), cancellation).ConfigureAwait(false))
            {
                warn($"'{flag}' targets the segment '{Segment.ShortName(segment)}', which does not exist in '{keyspace.Name}' "
                    + "and so has no members. Define it with qs flag segment, or bring it along with qs flag copy.");
            }
        }

        if (_deletedSegments.Count + _replacedSegments.Count > 0 || DeletesSegmentsByPrefix)
        {
            await WarnOfUsedAsync(keyspace, warn, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>The flags among the changes, with each segment that is not among the changes too.</summary>
    public IEnumerable<(string Flag, string Segment)> FindUnaccompanied() =>
        from flag in _changed
        from segment in flag.Value
        where !SegmentUse.PlacesOf(flag.Key, segment).Any(_changed.ContainsKey)
        select (flag.Key, segment);

    /// <summary>The segments among the changes that none of the flags among them names.</summary>
    public List<string> FindUnused()
    {
        var named = _changed.Values.SelectMany(segments => segments).ToHashSet();
        bool IsNamed(string key) => named.Contains(key) || named.Any(name => key.EndsWith(name, StringComparison.Ordinal));
        return _changed.Count < MaxKeys ? [.. _changed.Keys.Where(key => Segment.IsName(key) && !IsNamed(key))] : [];
    }

    private async Task WarnOfUsedAsync(IKeyspace keyspace, Action<string> warn, CancellationToken cancellation)
    {
        bool HasPrefix(string key) => DeletedPrefix is not null && key.StartsWith(DeletedPrefix, StringComparison.Ordinal);
        var near = DeletedPrefix ?? _deletedSegments.Concat(_replacedSegments).First();
        var use = await SegmentUse.ReadAsync(keyspace, near, cancellation).ConfigureAwait(false);
        use.Change(_changed, HasPrefix);
        foreach (var segment in _replacedSegments)
        {
            if (use.FlagsOf(segment).FindAll(flag => !_changed.ContainsKey(flag)) is [_, ..] others)
            {
                warn($"the new definition of '{segment}' also changes who has {SegmentUse.Listed(others)}.");
            }
        }

        foreach (var segment in _deletedSegments.Union(use.Places.Where(HasPrefix)))
        {
            if (use.FlagsOf(segment) is [_, ..] flags)
            {
                warn($"the segment '{segment}' is used by {SegmentUse.Listed(flags)}. "
                    + "Once it is deleted, its members are neither targeted nor excluded.");
            }
        }
    }

    /// <summary>False if it is not known.</summary>
    private static async ValueTask<bool> IsMissingAsync(IKeyspace keyspace, string key, CancellationToken cancellation)
    {
        try
        {
            return await keyspace.GetAsync(key, new ReadOptions { WithLargeValues = false }, cancellation).ConfigureAwait(false) is null;
        }
        catch (Exception e) when (e is QuicksilverException { IsTransient: false } or ArgumentException)
        {
            return e is QuicksilverException { Code: QuicksilverErrorCode.KeyspaceNotFound };
        }
    }
}
