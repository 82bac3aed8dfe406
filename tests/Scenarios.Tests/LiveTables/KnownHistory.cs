using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Writes seeded transactions, and knows the rows of <see cref="Prefix"/> at each position. For one caller at a time.</summary>
internal sealed class KnownHistory(IKeyspace keys, Random random)
{
    public const string Prefix = "rows/";

    /// <summary>With more than 10,000 keys, a transaction over all of them is a bulk transaction. A table has two or three pages.</summary>
    private const int Groups = 40, GroupKeys = 260;

    private readonly List<(LogPosition At, long Digest)> _digests = [];
    private int _bulks;

    /// <summary>As the transactions should have left them.</summary>
    public Dictionary<string, int> Rows { get; set; } = [];

    public LogPosition Last => _digests[^1].At;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>Does not depend on the order of the rows.</summary>
    public static long DigestOf(IEnumerable<KeyValuePair<string, int>> rows) => rows.Sum(row => (long)HashCode.Combine(row.Key, row.Value));

    public long DigestAt(LogPosition position) => _digests.Last(known => position.Covers(known.At)).Digest;

    /// <summary>Checks that the hub has the rows. To be called at the start of each history, too.</summary>
    public async Task CompareWithHubAsync()
    {
        var position = (await keys.ScanPageAsync(new() { PrefixText = "none/", Read = ReadOptions.Linearizable }, default, Stop)).Position;
        var stored = await keys.ScanAsync(new() { PrefixText = Prefix }, Stop).ToListAsync(Stop);
        Assert.Equal(DigestOf(Rows), DigestOf(stored.Select(row => KeyValuePair.Create($"{row.Key}", int.Parse(row.Entry.Text, provider: null)))));
        if (_digests is [] || Last.History != position.History)
        {
            _digests.Add((position with { Revision = new(1) }, DigestOf(Rows)));
        }
    }

    /// <summary>Some of the transactions delete a prefix, and some change keys of no table.</summary>
    public async Task WriteAsync(int transactions = 10)
    {
        for (var i = 0; i < transactions; i++)
        {
            var prefix = random.Next(8) == 0 ? "other/" : Prefix;
            var names = Enumerable.Range(0, random.Next(1, 20)).Select(_ => $"{prefix}{random.Next(Groups)}/{random.Next(GroupKeys)}");
            await CommitAsync(random.Next(5) == 0 ? $"{Prefix}{random.Next(Groups)}/{(random.Next(2) == 0 ? "" : "1")}" : null, [.. names.Distinct()], 20);
        }
    }

    /// <summary>Every other bulk transaction is too large for one answer of a watch.</summary>
    public Task WriteBulkAsync() => CommitAsync(
        deleted: null, [.. Enumerable.Range(0, Groups * GroupKeys).Select(i => $"{Prefix}{i % Groups}/{i / Groups}")], _bulks++ % 2 == 0 ? 20 : 150);

    private async Task CommitAsync(string? deleted, string[] names, int valueChars)
    {
        List<Mutation> mutations = [];
        if (deleted is not null)
        {
            mutations.Add(Mutation.DeletePrefix(deleted));
            Rows.Keys.Where(key => key.StartsWith(deleted, StringComparison.Ordinal)).ToList().ForEach(key => Rows.Remove(key));
        }

        foreach (var key in names)
        {
            var (isPut, value) = (random.Next(4) > 0, random.Next());
            mutations.Add(isPut ? Mutation.Put(key, $"{value}".PadRight(valueChars)) : Mutation.Delete(key));
            Rows.Remove(key);
            if (isPut && key.StartsWith(Prefix, StringComparison.Ordinal))
            {
                Rows[key] = value;
            }
        }

        var commit = await keys.CommitAsync([], mutations, cancellation: Stop);
        _digests.Add((Last with { Revision = commit.Revision }, DigestOf(Rows)));
    }
}
