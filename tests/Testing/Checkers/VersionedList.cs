using System.Globalization;
using System.Text;
using Quicksilver.Model;

namespace Quicksilver.Testing.Checkers;

/// <summary>What a value of a <see cref="VersionedList"/> tells of itself. The version is -1 if no version has this value.</summary>
public sealed record ListValue(int Version, int Index, Revision Revision);

/// <summary>What one get, scan, watch or table had of a list at one moment.</summary>
/// <param name="Version">0 if the list was empty.</param>
/// <param name="Revision">The revision of its rows.</param>
/// <param name="Mixture">Why the rows are not one version at one revision; null if they are.</param>
public sealed record ListRead(string Reader, int Version, Revision Revision, string? Mixture = null)
{
    /// <summary>The value of the whole list as one key of a history.</summary>
    public string? Value => Mixture ?? (Version == 0 ? null : Version.ToString(CultureInfo.InvariantCulture));
}

/// <summary>
/// A list whose rows prove which version they belong to. Each version, from 1 on, puts or deletes every key, so it does not depend on the
/// version before it. The first key is in all versions.
/// </summary>
/// <param name="Keys">At least 6.</param>
public sealed record VersionedList(int Keys, int ValueBytes)
{
    private const int KeyBytes = 7;
    private const int MaxGap = 50;

    /// <summary>The keys that a get reads: the first ones, of which each version deletes some, and others from all over the list.</summary>
    public IReadOnlyList<int> Sample => field ??=
        [.. Enumerable.Range(0, Gap + 1).Union(Enumerable.Range(1, MaxGap).Select(i => (int)((Keys - 1L) * i / MaxGap)))];

    private int Gap => Math.Min(MaxGap, Keys / 3);

    /// <summary>With <see cref="Limits.MaxBulkMutations"/> keys, a version has just under <see cref="Limits.MaxBulkBytes"/>.</summary>
    public static VersionedList WithLargestValues(int keys) => new(
        keys, (Limits.MaxBulkBytes - (Limits.MaxBulkMutations * KeyBytes)) / (Limits.MaxBulkMutations / MaxGap * (MaxGap - 1) + 1));

    public static string KeyOf(int index) => string.Create(CultureInfo.InvariantCulture, $"k{index:d6}");

    /// <summary>In key order.</summary>
    public Mutation[] ChangesOf(int version) =>
    [
        .. Enumerable.Range(0, Keys).Select(i => Has(version, i) ? Mutation.Put(KeyOf(i), ValueOf(version, i)) : Mutation.Delete(KeyOf(i))),
    ];

    public ListValue Parse(ReadOnlySpan<byte> value, Revision revision) =>
        value.Length > 12 && int.TryParse(value[..5], CultureInfo.InvariantCulture, out var version)
        && int.TryParse(value[6..12], CultureInfo.InvariantCulture, out var index) && value.SequenceEqual(ValueOf(version, index))
            ? new(version, index, revision)
            : new(-1, 0, revision);

    /// <param name="rows">In any order.</param>
    /// <param name="asked">The keys that were read; null for all.</param>
    public ListRead Identify(string reader, IEnumerable<KeyValuePair<string, ListValue>> rows, IEnumerable<int>? asked = null)
    {
        var found = new HashSet<int>();
        ListValue? first = null;
        foreach (var (key, row) in rows)
        {
            first ??= row;
            var mixture = row.Version < 1 || key != KeyOf(row.Index) || !found.Add(row.Index) ? $"{key} comes twice, or has a wrong value"
                : (row.Version, row.Revision) != (first.Version, first.Revision)
                ? $"version {first.Version} of revision {first.Revision} beside version {row.Version} of revision {row.Revision}"
                : null;
            if (mixture is not null)
            {
                return new(reader, first.Version, first.Revision, mixture);
            }
        }

        if (first is null)
        {
            return new(reader, 0, Revision.None);
        }

        found.SymmetricExceptWith((asked ?? Enumerable.Range(0, Keys)).Where(index => Has(first.Version, index)));
        return new(reader, first.Version, first.Revision, found.Count == 0 ? null : $"{found.Count} keys are missing or left over");
    }

    private bool Has(int version, int index) => index == 0 || (index + version) % Gap != 0;

    /// <summary>Its two numbers, and then letters that compress as badly as those of a hash.</summary>
    private byte[] ValueOf(int version, int index)
    {
        var value = new byte[ValueBytes];
        var at = Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{version:d5}/{index:d6}/"), value);
        for (var state = ((ulong)version << 32) | (uint)index; at < value.Length; at++)
        {
            state = (state * 6364136223846793005) + 1442695040888963407;
            value[at] = (byte)('0' + (state >> 58));
        }

        return value;
    }
}
