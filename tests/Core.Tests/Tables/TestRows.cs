using System.Text;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core.Tests;

/// <summary>Gives the rows of a table their pages and changes, as a follower does.</summary>
internal static class TestRows
{
    /// <param name="parsesAhead">False for a heap so full that each row is parsed only when it is added.</param>
    public static TableRows<T> NewRows<T>(TableParser<T> parser, TableState<T>? served = null, bool parsesAhead = true)
    {
        var heap = new TestHeap { LimitBytes = 1L << 40, IsFullOfGarbage = !parsesAhead };
        return new(parser, served, new(heap, TimeProvider.System), (_, _) => { }) { ContinuesServed = served is not null };
    }

    public static Change.Put Put(Key key, string value, long revision = 0) => new(key, new(Encoding.UTF8.GetBytes(value), default, new(revision)));

    public static void Apply<T>(this TableRows<T> rows, IReadOnlyList<Change> changes) => rows.Apply(RowBlock.Of(changes));

    public static RowBlock[] PagesOf(IEnumerable<Change.Put> puts, int pageRows) =>
        [.. puts.OrderBy(put => put.Key).Chunk(pageRows).Select(page => RowBlock.Of(page, isPage: true))];

    public static void Load<T>(this TableRows<T> rows, IEnumerable<Change.Put> puts, int pageRows = 100) =>
        Array.ForEach(PagesOf(puts, pageRows), page => rows.Prepare(page)());

    public static IEnumerable<Change.Put> PutsOf(IEnumerable<KeyValuePair<Key, Entry>> rows) => rows.Select(row => new Change.Put(row.Key, row.Value));
}
