using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <content>Values in parts.</content>
internal sealed partial class ApplyBatch
{
    /// <summary>Hub: what is staged may refer to large values, because it was judged. A replica takes what the hub has judged.</summary>
    public bool TakesReferences { get; set; } = true;

    /// <summary>True where a row has the value of a put. Of large values the lengths and hashes tell.</summary>
    private static bool HasValueOf(in MutationView put, bool isReference, ReadOnlySpan<byte> value)
    {
        if (put.Kind != MutationKind.PutReference || !isReference)
        {
            return !isReference && put.Kind != MutationKind.PutReference && value.SequenceEqual(put.Value);
        }

        var (has, wanted) = (ValueReference.Read(value), ValueReference.Read(put.Value));
        return (has.LengthBytes, has.Hash) == (wanted.LengthBytes, wanted.Hash);
    }

    /// <summary>
    /// True where a head or a part of a large value is there as this mutation would put it; of a head only the key counts, because whoever sends a value again
    /// need not know its length. Not of one that is staged, of which no bytes are kept: whoever sends the same twice at the same time may be refused once.
    /// </summary>
    internal bool HasRow(KeyspaceId keyspace, in MutationView put)
    {
        if (_overlay.TryGet(keyspace, put.Key, out _))
        {
            return false;
        }

        using var row = Base.Get(keyspace, put.Key);
        return row.Found && row.Row.Value.SequenceEqual(put.Value) && (row.Row.Metadata.SequenceEqual(put.Metadata) || ValueKeys.TryReadHead(put.Key, out _));
    }

    /// <summary>True where a key had this reference before the batch.</summary>
    internal bool HadReference(KeyspaceId keyspace, in MutationView put)
    {
        using var row = Base.Get(keyspace, put.Key);
        return row.Found && row.Row.IsReference && row.Row.Value.SequenceEqual(put.Value);
    }

    /// <summary>True where the head of a large value has this value, as the batch sees it.</summary>
    internal bool HasValue(KeyspaceId keyspace, ReadOnlySpan<byte> head, ReadOnlySpan<byte> value)
    {
        if (_overlay.TryGet(keyspace, head, out var staged))
        {
            return staged.Exists && staged.Value.Span.SequenceEqual(value);
        }

        using var row = Base.Get(keyspace, head);
        return row.Found && row.Row.Value.SequenceEqual(value);
    }
}
