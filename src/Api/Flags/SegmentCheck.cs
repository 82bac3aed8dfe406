using System.Text;
using Quicksilver.Client;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>
/// Finds the changes that part a flag from its segments. It reads no values for changes of other keys. What it cannot find out refuses
/// nothing: a flag selects nobody through a missing segment, and is off if it excludes one.
/// </summary>
internal sealed class SegmentCheck
{
    /// <summary>More changes than this are those of a data set, and are not remembered.</summary>
    private const int MaxKeys = 10_000;

    private static readonly ReadOptions s_newest = ReadOptions.Linearizable with { WithLargeValues = false };

    /// <summary>The segments that each changed key names.</summary>
    private readonly Dictionary<string, IReadOnlyList<string>> _changed = [];
    private readonly HashSet<string> _deletedSegments = [];
    private readonly HashSet<string> _replacedSegments = [];

    /// <summary>All keys with this prefix are deleted; null for none.</summary>
    public string? DeletedPrefix { get; init; }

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

    /// <summary>For changes that are not written yet. Throws <see cref="ArgumentException"/> with sentences for the user.</summary>
    public async Task ThrowIfPartingAsync(IKeyspace keyspace, CancellationToken cancellation)
    {
        List<string> faults = [];
        try
        {
            if (_changed.Count < MaxKeys)
            {
                await AddDeletedSegmentsAsync(keyspace, cancellation).ConfigureAwait(false);
                await FindMissingAsync(keyspace, isBeforeWrite: true, faults.Add, cancellation).ConfigureAwait(false);
                await FindUsedAsync(keyspace, s_newest, faults.Add, _ => { }, cancellation).ConfigureAwait(false);
            }
        }
        catch (QuicksilverException e) when (!e.IsTransient)
        {
            // A writer need not have the right to read. The write reports any other cause.
        }

        if (faults is [var first, ..])
        {
            throw new ArgumentException($"Nothing was changed, because {first}");
        }
    }

    /// <summary>For a list or a preview, and for an import, which knows its keys only after it has written them.</summary>
    public async Task RunAsync(IKeyspace keyspace, Action<string> warn, CancellationToken cancellation)
    {
        await FindMissingAsync(keyspace, isBeforeWrite: false, warn, cancellation).ConfigureAwait(false);
        await FindUsedAsync(keyspace, ReadOptions.Session, warn, warn, cancellation).ConfigureAwait(false);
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

    private async Task AddDeletedSegmentsAsync(IKeyspace keyspace, CancellationToken cancellation)
    {
        if (DeletedPrefix is not null)
        {
            var scan = new ScanOptions { Prefix = Encoding.UTF8.GetBytes(DeletedPrefix), PageSize = Limits.MaxScanRows };
            _deletedSegments.UnionWith(await keyspace.ScanKeysAsync(scan, cancellation).Take(Limits.MaxPrefixRows)
                .Select(row => row.Key.ToString()).Where(Segment.IsName).ToListAsync(cancellation).ConfigureAwait(false));
        }
    }

    /// <param name="isBeforeWrite">A flag that lacks its segment already can still be changed, above all switched off.</param>
    private async Task FindMissingAsync(IKeyspace keyspace, bool isBeforeWrite, Action<string> report, CancellationToken cancellation)
    {
        var read = isBeforeWrite ? s_newest : new() { WithLargeValues = false };
        SegmentUse? use = null;
        foreach (var (flag, segment) in FindUnaccompanied())
        {
            if (!await SegmentUse.PlacesOf(flag, segment).ToAsyncEnumerable()
                    .AllAsync((key, stop) => IsMissingAsync(keyspace, key, read, stop), cancellation).ConfigureAwait(false)
                || (isBeforeWrite && await keyspace.GetAsync(flag, read, cancellation).ConfigureAwait(false) is { } stored
                    && SegmentUse.NamedBy(flag, stored.Value.Span).Contains(segment)))
            {
                continue;
            }

            // An application with the prefixes base/ and prod/ reads a flag of one with a segment of the other.
            use ??= await SegmentUse.ReadAsync(keyspace, flag, cancellation).ConfigureAwait(false);
            var others = use.Segments.Union(_changed.Keys.Where(Segment.IsName)).Except(_deletedSegments).ToList();
            if (!flag.Contains('/') || !others.Exists(key => key.EndsWith($"/{segment}", StringComparison.Ordinal)))
            {
                var name = Segment.ShortName(segment);
                var near = FlagNames.Near(name, others.Select(Segment.ShortName)) is [var nearest, ..] ? $"Did you mean '{nearest}'? " : "";
                report($"'{flag}' targets the segment '{name}', which does not exist in '{keyspace.Name}'. {near}"
                    + "Define the segment with qs flag segment, or bring it along with qs flag copy. "
                    + "Until then, a flag that excludes it is off.");
            }
        }
    }

    /// <param name="report">Gets each deleted segment that flags need.</param>
    /// <param name="note">Gets each replaced segment that other flags use.</param>
    private async Task FindUsedAsync(
        IKeyspace keyspace, ReadOptions read, Action<string> report, Action<string> note, CancellationToken cancellation)
    {
        if (_deletedSegments.Concat(_replacedSegments).FirstOrDefault() is not { } near)
        {
            return;
        }

        var use = await SegmentUse.ReadAsync(keyspace, near, cancellation, read).ConfigureAwait(false);
        use.Change(_changed, key => DeletedPrefix is not null && key.StartsWith(DeletedPrefix, StringComparison.Ordinal));
        foreach (var segment in _replacedSegments)
        {
            if (use.FlagsOf(segment).FindAll(flag => !_changed.ContainsKey(flag)) is [_, ..] others)
            {
                note($"the new definition of '{segment}' also changes who has {SegmentUse.Listed(others)}.");
            }
        }

        bool IsWritten(string key) => _changed.ContainsKey(key) && !_deletedSegments.Contains(key);
        foreach (var segment in _deletedSegments)
        {
            if (use.FlagsLeftWithout(segment, IsWritten, _deletedSegments.Contains) is [_, ..] flags)
            {
                report($"the segment '{segment}' is used by {SegmentUse.Listed(flags)}. A flag that excludes a missing segment is off. "
                    + "Take the segment out of each flag, as with --remove of qs flag target.");
            }
        }
    }

    /// <summary>False if it is not known.</summary>
    private static async ValueTask<bool> IsMissingAsync(IKeyspace keyspace, string key, ReadOptions read, CancellationToken cancellation)
    {
        try
        {
            return await keyspace.GetAsync(key, read, cancellation).ConfigureAwait(false) is null;
        }
        catch (Exception e) when (e is QuicksilverException { IsTransient: false } or ArgumentException)
        {
            return false;
        }
    }
}
