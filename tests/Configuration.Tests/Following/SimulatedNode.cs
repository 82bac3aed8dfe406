using System.Globalization;
using System.Net;

namespace Quicksilver.Configuration.Tests;

internal enum NodeCondition
{
    Healthy,
    Down,
    Hanging,
    Overloaded,

    /// <summary>It is paused or cut off, so it serves what it has and gets nothing new.</summary>
    Paused,

    /// <summary>It cannot supply large values, or complete a load.</summary>
    LacksValues,
}

/// <summary>A state of the simulated hub. The revisions write four keys in turn, so a position determines all values.</summary>
internal readonly record struct HubPosition(int History, long Revision)
{
    public const int Keys = 4;

    public string Cursor => $"{History}.{Revision}";

    public string Key => $"k{Revision % Keys}";

    public HubPosition Next => this with { Revision = Revision + 1 };

    public static HubPosition Parse(string cursor)
    {
        var parts = Array.ConvertAll(cursor.Split('.'), part => int.Parse(part, CultureInfo.InvariantCulture));
        return new(parts[0], parts[1]);
    }

    /// <summary>The last write of each key. Its value is its cursor.</summary>
    public IEnumerable<HubPosition> Writes()
    {
        var last = this;
        return Enumerable.Range(0, Keys).Select(age => last with { Revision = last.Revision - age }).OrderBy(write => write.Key);
    }

    public object ToLine(bool hasLargeValues = false)
    {
        object put = Key == "k0" && !hasLargeValues
            ? new { put = Key, length = 1, revision = Revision }
            : new { put = Key, value = Cursor, revision = Revision };
        return new { revision = Revision, cursor = Cursor, changes = new[] { put } };
    }
}

/// <summary>Answers a watch as the HTTP port of a node does.</summary>
internal sealed class SimulatedNode
{
    public NodeCondition Condition { get; set; }

    public bool IsReplicating => Condition is NodeCondition.Healthy or NodeCondition.Overloaded or NodeCondition.LacksValues;

    public HubPosition At { get; set; } = new(0, HubPosition.Keys);

    /// <summary>The log is truncated up to here.</summary>
    public HubPosition Truncated { get; set; }

    /// <summary>The lines of a watch, and null whenever the node has none.</summary>
    public IEnumerable<object?> Watch(StreamRequest request)
    {
        var sent = request.IsLoad ? At : HubPosition.Parse(request.Cursor);
        if (Condition == NodeCondition.Overloaded)
        {
            throw new RefusedException(HttpStatusCode.ServiceUnavailable, "Overloaded.");
        }

        // The node waits for the data of a restored hub, or for the hub's longer log.
        while (sent.History > At.History || (IsTruncated(sent) && Condition == NodeCondition.Paused))
        {
            yield return null;
        }

        if (sent.History != At.History)
        {
            throw new RefusedException(HttpStatusCode.BadRequest, "Another history.");
        }

        foreach (var line in request.IsLoad ? Load(sent) : Resume(sent))
        {
            yield return line;
        }

        while (sent.History == At.History)
        {
            if (IsTruncated(sent))
            {
                yield return new { end = "TooOld" };
                yield break;
            }

            yield return sent.Revision < At.Revision ? (sent = sent.Next).ToLine() : null;
        }
    }

    private bool IsTruncated(HubPosition at) => at.History == Truncated.History && at.Revision < Truncated.Revision;

    private IEnumerable<object?> Load(HubPosition at)
    {
        foreach (var write in at.Writes())
        {
            yield return write.ToLine();
            while (Condition == NodeCondition.LacksValues)
            {
                yield return null;
            }
        }

        yield return new { loaded = true, revision = at.Revision, cursor = at.Cursor };
    }

    private IEnumerable<object?> Resume(HubPosition from)
    {
        // A node that is behind the cursor confirms it too.
        if (At.Revision <= from.Revision)
        {
            yield return new { revision = from.Revision, cursor = from.Cursor };
        }
    }
}
