using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// Decides whether the <see cref="LoadMarks"/> of a keyspace hold a watch back.
/// Invariant: a watch that follows a stored key outside of the marked prefixes is not held, so a dead job cannot freeze other data.
/// </summary>
internal static class UnfinishedLoads
{
    /// <summary>Further marks of one keyspace have no effect.</summary>
    private const int MaxMarks = 1_000;

    /// <summary>Why the watch must wait, or null.</summary>
    /// <param name="passed">The key of a mark that the watch has met in the change log. The View may no longer have that mark.</param>
    public static string? Find(View view, KeyspaceId keyspace, WatchPrefixes prefixes, byte[]? passed = null)
    {
        var marks = ReadMarks(view, keyspace);
        if ((passed is null ? marks : [passed]).Find(mark => Overlaps(prefixes, LoadMarks.PrefixOf(mark))) is not { } found)
        {
            return null;
        }

        marks.Add(found);
        foreach (var prefix in prefixes.All)
        {
            if (FindAbove(marks, prefix.Span) is null && HasUnmarkedKey(view, keyspace, prefix.Span, marks))
            {
                return null;
            }
        }

        var name = view.FindKeyspace(keyspace)?.Name;
        var kind = LoadMarks.KindOf(found).ToString().ToLowerInvariant();
        var (what, option) = LoadMarks.PrefixOf(found) is { IsEmpty: false } marked
            ? ($"prefix '{Names.Shown(Key.From(marked).ToString())}' of ", " with that --prefix")
            : ("", "");
        return $"The {kind} of {what}keyspace '{name}' is unfinished. If it has stopped, repeat it. "
            + $"To accept the keys as they are, run 'qs keyspace accept-load {name}'{option}.";
    }

    private static List<byte[]> ReadMarks(View view, KeyspaceId keyspace)
    {
        var marks = new List<byte[]>();
        using var rows = view.OpenRows(keyspace, LoadMarks.Prefix, default, default);
        for (var more = rows.Seek(LoadMarks.Prefix); more && marks.Count < MaxMarks; more = rows.Next())
        {
            marks.Add(rows.Key.ToArray());
        }

        return marks;
    }

    private static bool Overlaps(WatchPrefixes prefixes, ReadOnlySpan<byte> mark)
    {
        foreach (var prefix in prefixes.All)
        {
            if (prefix.Span.StartsWith(mark) || mark.StartsWith(prefix.Span))
            {
                return true;
            }
        }

        return false;
    }

    private static byte[]? FindAbove(List<byte[]> marks, ReadOnlySpan<byte> key)
    {
        foreach (var mark in marks)
        {
            if (key.StartsWith(LoadMarks.PrefixOf(mark)))
            {
                return mark;
            }
        }

        return null;
    }

    private static bool HasUnmarkedKey(View view, KeyspaceId keyspace, ReadOnlySpan<byte> prefix, List<byte[]> marks)
    {
        using var rows = view.OpenRows(keyspace, prefix, default, default);
        for (var more = rows.Seek(prefix); more;)
        {
            if (ValueKeys.Include(rows.Key))
            {
                more = rows.LeaveParts();
            }
            else if (FindAbove(marks, rows.Key) is { } mark)
            {
                more = rows.SeekLast(LoadMarks.PrefixOf(mark)) && rows.Next();
            }
            else
            {
                return true;
            }
        }

        return false;
    }
}
