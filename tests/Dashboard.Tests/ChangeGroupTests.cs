using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Contracts;

namespace Quicksilver.Dashboard.Tests;

/// <summary>Goal: the batches of an import are one change, and other writes are not part of it. Method: a table of change logs.</summary>
public sealed class ChangeGroupTests
{
    /// <param name="log">Writes as <c>AUTHOR SECOND FIRST-KEY KEYS</c>. The author ? has no name, and a negative count deletes.</param>
    /// <param name="expected">The revisions of each group, from 1.</param>
    [Theory]
    [InlineData("a 0 0 500, a 0 500 500, a 0 1000 1", "321")]
    [InlineData("a 0 0 500, a 20 500 500, a 40 1000 3", "321")]
    [InlineData("a 0 0 90, a 1 90 120, a 2 210 40", "321")]
    [InlineData("a 0 0 500, a 0 500 70, a 9 600 -4000", "321")]
    [InlineData("a 0 0 500, a 0 500 3, a 9 600 -2", "321")]
    [InlineData("a 0 0 500, a 0 490 500", "21")]
    [InlineData("a 0 0 500, b 0 2000 500, a 0 500 500", "31 2")]
    [InlineData("? 0 0 500, ? 0 2000 1, ? 0 500 500", "31 2")]
    [InlineData("? 0 0 500, ? 9 2000 1", "2 1")]
    [InlineData("? 0 0 500, ? 0 500 500, ? 0 700 1", "3 21")]
    [InlineData("? 0 0 500, ? 0 500 500, ? 0 7 1", "3 21")]
    [InlineData("? 0 0 500, ? 0 500 200, ? 1 2000 1", "3 21")]
    [InlineData("a 0 0 500, a 0 500 200, a 1 0 500, a 1 500 200", "43 21")]
    [InlineData("a 0 0 500, a 0 500 3, a 1 0 500, a 1 500 3", "43 21")]
    [InlineData("a 0 0 500, a 0 500 500, a 0 1000 500, a 9 0 500, a 9 500 20", "54 321")]
    [InlineData("a 0 0 500, a 0 500 200, a 9 1000 500", "3 21")]
    [InlineData("a 0 0 500, a 60 500 500", "2 1")]
    [InlineData("a 0 0 1, a 0 1 1, a 0 2 500", "3 2 1")]
    public void Writes_are_grouped_by_their_author_size_pace_and_keys(string log, string expected)
    {
        var entries = log.Split(", ").Select(Parse).Reverse().ToList();
        Assert.Equal(expected, Describe(entries));

        var cut = entries.ConvertAll(Cut);
        Assert.Equal(expected, Describe(ChangeGroup.NeedsAllKeys(cut) ? entries : cut));
    }

    [Theory]
    [InlineData("a 0 0 500, a 0 500 500, a 1 1000 70", false)]
    [InlineData("a 0 0 500, b 0 7 1, a 0 500 70, a 60 0 500, a 60 500 70", false)]
    [InlineData("a 0 0 500, a 0 500 500, a 0 0 500", true)]
    [InlineData("a 0 0 500, a 0 500 500, a 9 250 500", true)]
    public void Only_writes_that_may_not_belong_to_an_import_need_all_its_keys(string log, bool expected) =>
        Assert.Equal(expected, ChangeGroup.NeedsAllKeys(log.Split(", ").Select(Parse).Reverse().Select(Cut)));

    private static AuditEntry Cut(AuditEntry entry) => entry with { Changes = [.. entry.Changes.Take(20)] };

    private static string Describe(List<AuditEntry> entries) =>
        string.Join(' ', ChangeGroup.Of(entries).Select(group => string.Concat(group.Entries.Select(one => one.Revision))));

    private static AuditEntry Parse(string write, int index)
    {
        var numbers = Array.ConvertAll(write.Split(' ')[1..], word => int.Parse(word, CultureInfo.InvariantCulture));
        var kind = numbers[2] < 0 ? ChangeKind.Deleted : ChangeKind.Put;
        var changes = Enumerable.Range(numbers[1], Math.Abs(numbers[2])).Select(key => new AuditedChange(kind, $"{key}")).ToList();
        var author = write[0] == '?' ? null : write[..1];
        return new(new(index + 1), DateTimeOffset.UnixEpoch.AddSeconds(numbers[0]), author, "data", changes, changes.Count);
    }
}
