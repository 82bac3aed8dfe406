using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Testing;

/// <summary>Large values in the steps that a client takes.</summary>
public static class LargeValues
{
    /// <summary>The shortest value that is in parts, under an id of its own.</summary>
    internal static ValueReference New(int partBytes = Limits.MaxValueBytes) => new(ValueId.New(), Limits.MaxValueBytes + 1, partBytes, new(1, 2));

    /// <summary>The bytes of a part, which tell its number.</summary>
    internal static byte[] Bytes(this ValueReference value, int part)
    {
        var bytes = new byte[value.LengthOf(part)];
        Array.Fill(bytes, (byte)(part + 1));
        return bytes;
    }

    /// <summary>The transactions of an upload: the head with the first part, then each of the others.</summary>
    internal static List<Mutation[]> Upload(this ValueReference value, Key key) =>
    [
        [Mutation.PutHead(value.Id, key, value.LengthBytes), Mutation.PutPart(value.Id, 0, key, value.Bytes(0))],
        .. Enumerable.Range(1, value.PartCount - 1).Select(i => new[] { Mutation.PutPart(value.Id, i, key, value.Bytes(i)) }),
    ];

    /// <summary>Sets a key of <see cref="HubStore.Flags"/> to a large value, upload and all; returns the last outcome.</summary>
    internal static CommitOutcome Put(this HubStore hub, ValueReference value, Key key)
    {
        CommitOutcome last = default;
        foreach (var mutations in value.Upload(key).Append([Mutation.PutReference(key, value)]))
        {
            last = hub.ApplyOne(hub.Commands.Transaction(HubStore.Flags, mutations));
            if (last.Kind != CommitKind.Committed)
            {
                break;
            }
        }

        return last;
    }
}
