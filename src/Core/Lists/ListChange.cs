using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>What a change does to the stored key.</summary>
internal enum RowOutcome
{
    Unchanged,
    Added,
    Changed,
    Deleted,

    /// <summary>The row is put, and the caller may not know what its key had.</summary>
    Uncompared,

    /// <summary>The row has expired, and its key is not stored.</summary>
    Expired,
}

/// <summary>One change of a list.</summary>
internal record ListChange(Mutation Mutation)
{
    /// <summary>The revision that the key must have, or none if it must be absent. Null for no condition.</summary>
    public Revision? IfRevision { get; init; }

    /// <summary>A fixed end of the key, in place of the mutation's time to live.</summary>
    public DateTimeOffset? Expires { get; init; }

    /// <summary>True if the change must not be committed before the changes that precede it.</summary>
    public bool IsOrdered { get; init; }

    /// <summary>Its place in the input, at which a failed run can be resumed.</summary>
    public long Line { get; init; }

    /// <summary>For the caller, who gets it back with the written change.</summary>
    public RowOutcome Outcome { get; set; }

    /// <summary>The length of the value that it replaces; null if that is not known. Also for the caller.</summary>
    public int? StoredBytes { get; set; }

    public Key Key => Mutation.Key;

    public bool IsPut => Mutation.Kind is not (MutationKind.Delete or MutationKind.DeletePrefix);

    public int Bytes => (int)Mutation.ContentBytes;

    /// <summary>A fixed end becomes the time that is left, within the limits of a time to live.</summary>
    public Mutation ToMutation(TimeProvider time)
    {
        if (Expires is not { } expires || !IsPut)
        {
            return Mutation;
        }

        // The hub rounds its time down to a millisecond, so the key would end too early if this time were rounded down too.
        var left = Math.Clamp(Math.Ceiling((expires - time.GetUtcNow()).TotalMilliseconds), 1, Limits.MaxTimeToLive.TotalMilliseconds);
        return MutationOf(Mutation.Kind, Key, Mutation.Value, Mutation.Metadata, TimeSpan.FromMilliseconds(left));
    }

    public static Mutation MutationOf(
        MutationKind kind, Key key, ReadOnlyMemory<byte> value, ReadOnlyMemory<byte> metadata, TimeSpan? timeToLive) => kind switch
    {
        MutationKind.Delete => Mutation.Delete(key),
        MutationKind.DeletePrefix => Mutation.DeletePrefix(key),
        MutationKind.PutReference => Mutation.PutReference(key, ValueReference.Read(value.Span), metadata, timeToLive),
        _ => Mutation.Put(key, value, metadata, timeToLive),
    };
}
