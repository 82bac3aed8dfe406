using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Turns the consecutive answers of one stream into answers for the cursor of a watch. That cursor may be ahead of the
/// stream, because a second node can deliver a change first. It waits for nothing. For one thread at a time.
/// Invariant: it has all changes of the stream after the last cursor that it was given.
/// </summary>
/// <param name="start">The position after which the stream begins.</param>
internal sealed class ReceivedChanges(LogPosition start)
{
    private readonly List<WatchAnswer> _parts = [];
    private Revision _cursor = start.Revision;
    private Revision _end = start.Revision;

    public void Add(WatchAnswer part)
    {
        _parts.Add(part);
        _end = part.To.Revision;
    }

    /// <summary>False if the stream lacks changes that follow the cursor.</summary>
    public bool Continues(LogPosition cursor) =>
        cursor.History == start.History && cursor.Log == start.Log && cursor.Revision >= _cursor;

    /// <summary>
    /// Returns all changes after the cursor as one answer, or null if there are none. They stay until the cursor has
    /// passed them, because a watch with two nodes does not use every answer.
    /// </summary>
    public WatchAnswer? After(Revision cursor)
    {
        _cursor = cursor;
        var passed = 0;
        while (passed < _parts.Count && (_parts[passed].To.Revision <= cursor || Skip(_parts[passed].Changes, cursor).Length == 0))
        {
            passed++;
        }

        _parts.RemoveRange(0, passed);
        if (_parts.Count == 0)
        {
            return null;
        }

        return From(_parts.Count == 1 ? _parts[0] : Join(), cursor);
    }

    /// <summary>
    /// Returns the last answer of the stream for a cursor at which <see cref="After"/> has returned null. Returns null
    /// for a refusal of an older cursor, such as one whose changes the node no longer retains.
    /// </summary>
    public WatchAnswer? EndWith(WatchAnswer last, Revision cursor)
    {
        if (last.Status == ReadStatus.Ok)
        {
            return From(last, cursor);
        }

        return _end >= cursor ? last : null;
    }

    private WatchAnswer Join()
    {
        var (changes, length) = (new byte[_parts.Sum(part => part.Changes.Length)], 0);
        foreach (var part in _parts)
        {
            part.Changes.Span.CopyTo(changes.AsSpan(length));
            length += part.Changes.Length;
        }

        return _parts[^1] with { Changes = new(changes) };
    }

    /// <summary>Returns what the node would have answered to a request with this cursor.</summary>
    public static WatchAnswer From(WatchAnswer answer, Revision cursor)
    {
        if (answer.To.Revision < cursor)
        {
            return answer with { Changes = default, To = answer.To with { Revision = cursor } };
        }

        var changes = Skip(answer.Changes, cursor);
        return changes.Length == answer.Changes.Length ? answer : answer with { Changes = changes };
    }

    private static Payload Skip(Payload changes, Revision upTo)
    {
        var rest = changes.Memory;
        for (var next = rest; !rest.IsEmpty && new ByteReader(rest.Span).ReadVarint() <= upTo.Value; rest = next)
        {
            RowBlock.TryTakeRevision(ref next, out _, out _);
        }

        return new(rest);
    }
}
