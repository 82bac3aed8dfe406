using System.Text;
using CsCheck;
using Quicksilver.Client;
using Quicksilver.Model;
using static Quicksilver.Core.Tests.TestRows;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: the content of a table's cache file is exactly the rows at its cursor. Method: random pages and changes beside a dictionary,
/// with writes and restarts between them.
/// </summary>
public sealed class CachedRowsTests
{
    [Fact]
    public void Each_file_has_the_rows_of_the_last_publication() => Gen.Int.Sample(
        seed =>
        {
            var random = new Random(seed);
            var loaded = Enumerable.Range(0, random.Next(3) * 150).Select(_ => RandomPut(random, 0)).DistinctBy(put => put.Key).ToList();
            var (model, cached) = (loaded.ToDictionary(put => put.Key, put => put.Entry), new CachedRows());
            Array.ForEach([.. PagesOf(loaded, random.Next(1, 40)), RowBlock.Of([], isPage: true)], page => cached.Prepare(page)());
            var (published, cursor) = (model.ToDictionary(), CursorAt(0));
            Assert.False(cached.Publish(cursor));
            for (var revision = 1; revision <= 30; revision++)
            {
                Change[] changes =
                [
                    .. Enumerable.Range(0, random.Next(-2, 3) is > 0 and var count ? count : 0)
                        .Select(_ => new Change.PrefixDeleted($"{random.Next(random.Next(8) == 0 ? 10 : 200)}")),
                    .. Enumerable.Range(0, random.Next(1 << random.Next(7)))
                        .Select(_ => random.Next(3) == 0 ? new Change.Deleted($"{random.Next(1_000)}") : (Change)RandomPut(random, revision)),
                ];
                cached.Apply(RowBlock.Of(changes));
                changes.ApplyTo(model);
                if (random.Next(3) > 0)
                {
                    (published, cursor) = (model.ToDictionary(), CursorAt(revision));
                    Assert.True(cached.Publish(cursor));
                }

                if (random.Next(3) == 0)
                {
                    var file = WriteAndRead(cached);
                    Assert.Equal(cursor, file.Cursor);
                    AssertRows(published, file);
                    cached = cursor == CursorAt(revision) && random.Next(3) == 0 ? Restart(file) : cached;
                }
            }
        },
        iter: 30);

    [Fact]
    public void A_large_value_stays_whole_when_its_page_is_written_again()
    {
        var large = new string('x', Limits.MaxValueBytes + 1);
        Change.Put[] puts = [Put("b", large), Put("c", "small"), Put("d", large + "y"), Put("a", "small")];
        var cached = new CachedRows();
        cached.Prepare(RowBlock.Of(puts[..2], isPage: true))();
        for (var count = 3; count <= puts.Length; count++)
        {
            cached.Apply(RowBlock.Of([puts[count - 1]]));
            cached.Publish(CursorAt(count));
            var file = WriteAndRead(cached);

            AssertRows(puts[..count].ToDictionary(put => put.Key, put => put.Entry), file);
            cached = Restart(file);
        }
    }

    [Fact]
    public void A_merge_keeps_the_pages_that_no_change_touches()
    {
        var puts = Enumerable.Range(0, 1_000).Select(i => Put($"{i:D3}", new('x', 1_000)));
        var pages = PagesOf(puts, 50).Select(CachedPage.Of).ToList();

        var merged = new PageMerge([RowBlock.Of([new Change.PrefixDeleted("72"), Put("123", "new")])]).Run(pages);

        Assert.Equal(["100", "700"], pages.Except(merged).Select(page => $"{page.First}"));
    }

    private static WatchCursor CursorAt(long revision) => new(new(1, 2), new(1), new(LogId.Main, new(3, 4), new(revision)));

    private static Change.Put RandomPut(Random random, int revision)
    {
        var value = Encoding.UTF8.GetBytes($"{random.Next()}".PadRight(random.Next(30) == 0 ? 40_000 : 0));
        var expiry = random.Next(2) == 0 ? DateTimeOffset.UnixEpoch.AddDays(1 + revision) : (DateTimeOffset?)null;
        return new($"{random.Next(1_000)}", new(value, value.AsMemory(0, random.Next(2)), new(revision)) { ExpiresAt = expiry });
    }

    private static CachedTable WriteAndRead(CachedRows cached)
    {
        using var file = new MemoryStream();
        cached.Merge()(new(file));
        file.Position = 0;
        return CachedRows.Read(new(file));
    }

    private static IEnumerable<RowBlock> PagesIn(CachedTable file) =>
        file.Pages.Select(page => new CachedPage(default, page.Compressed, page.RawLength).Open(new()) with { Compressed = page.Compressed });

    private static CachedRows Restart(CachedTable file)
    {
        var cached = new CachedRows();
        PagesIn(file).ToList().ForEach(page => cached.Prepare(page)());
        cached.Publish(file.Cursor);
        return cached;
    }

    private static void AssertRows(Dictionary<Key, Entry> expected, CachedTable file)
    {
        List<Change> found = [];
        foreach (var page in PagesIn(file))
        {
            for (var reader = page.Read(); reader.Next();)
            {
                found.Add(new Change.Put(Key.From(reader.Key), TableParser<Entry>.EntryOf(reader.Row, default)));
            }
        }

        Assert.Equal(expected.Keys.Order().Select(key => $"{key}"), found.Select(put => $"{((Change.Put)put).Key}"));
        Assert.True(RowBlock.Of([.. PutsOf(expected).OrderBy(put => put.Key)]).Bytes.Span.SequenceEqual(RowBlock.Of(found).Bytes.Span));
    }
}
