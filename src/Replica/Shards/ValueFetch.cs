using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>Where a value came from.</summary>
internal enum ValueSource
{
    Cache = 0,
    Owner = 1,
    Log = 2,
    Upstream = 3,

    /// <summary>No source had it.</summary>
    Nobody = 4,
}

/// <summary>The values that one read or one step of a move needs, and those that have come. Safe for concurrent use.</summary>
/// <param name="position">Of the View whose stubs these are.</param>
internal sealed class ValueFetch(KeyspaceId keyspace, IReadOnlyList<WantedValue> wanted, LogPosition position)
{
    private readonly Lock _gate = new();
    private Revision _ahead;

    public KeyspaceId Keyspace => keyspace;

    public IReadOnlyList<WantedValue> Wanted => wanted;

    public LogPosition Position => position;

    /// <summary>In the order of <see cref="Wanted"/>; null for one that has not come. Invariant: each matches its stub.</summary>
    public byte[]?[] Values { get; } = new byte[wanted.Count][];

    /// <summary>As <see cref="Core.GetManyRequest.Hops"/>, of the read that needs the values.</summary>
    public byte Hops { get; init; }

    /// <summary>True for a node that has this one as its upstream. It may be an owner, so owners must not pass the fetch on.</summary>
    public bool IsForDownstream => Hops > 0;

    /// <summary>True if <see cref="OnValue"/> caches the values, and other nodes may. False for a move and for a big scan.</summary>
    public bool FillsCache { get; init; }

    /// <summary>Is told of each value that comes, with its number.</summary>
    public Action<ValueFetch, int, ValueSource>? OnValue { get; init; }

    /// <summary>True if a source was not asked, because too many values wait for it.</summary>
    public bool IsOverloaded { get; set; }

    /// <summary>True if a source has failed that is not known to be down, so that a retry may get what is missing.</summary>
    public bool IsWorthRetry { get; set; }

    public bool HasMissing => Array.IndexOf(Values, null) >= 0;

    /// <summary>The highest revision of the sources that lacked a value and are ahead of <see cref="Position"/>; none if no such source has answered.</summary>
    public Revision Ahead
    {
        get
        {
            lock (_gate)
            {
                return _ahead;
            }
        }
    }

    /// <summary>The numbers of the values that have not come.</summary>
    public List<int> Missing() => [.. Enumerable.Range(0, wanted.Count).Where(IsMissing)];

    public bool IsMissing(int number) => Volatile.Read(ref Values[number]) is null;

    /// <summary>Takes bytes if they match the stub.</summary>
    public bool TryTake(int number, byte[] value, ValueSource source)
    {
        if (!wanted[number].Stub.Matches(value))
        {
            return false;
        }

        if (Interlocked.CompareExchange(ref Values[number], value, null) is null)
        {
            OnValue?.Invoke(this, number, source);
        }

        return true;
    }

    /// <summary>Another fetch has asked the sources for a value of this one, and has not got it.</summary>
    public void OnFailed(ValueFetch other)
    {
        IsOverloaded |= other.IsOverloaded;
        IsWorthRetry |= other.IsWorthRetry;
        OnLacked(other.Position with { Revision = other.Ahead });
    }

    /// <summary>A source at this position did not have a value. Positions of two histories are not compared.</summary>
    public void OnLacked(LogPosition source)
    {
        lock (_gate)
        {
            if (source.History == position.History && source.Revision > position.Revision && source.Revision > _ahead)
            {
                _ahead = source.Revision;
            }
        }
    }
}
