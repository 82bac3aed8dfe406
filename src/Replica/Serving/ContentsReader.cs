using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Grains;

/// <summary>Finds the size and the last change of some prefixes of a keyspace, from a bounded number of rows and records.</summary>
internal static class ContentsReader
{
    /// <summary>Both limits hold once for the rows, and once for the records.</summary>
    private const int MaxRead = 1_000, MaxReadBytes = 1 << 20;

    private const int MaxSamples = 8, MaxSampleBytes = 2_048;

    /// <summary>Null if the node does not replicate the keyspace.</summary>
    /// <param name="prefixes">None of them covers another.</param>
    public static KeyspaceContents? Read(View view, KeyspaceName name, List<ReadOnlyMemory<byte>> prefixes)
    {
        if (view.FindKeyspace(name) is not { Id: var keyspace } || view.FindKeyspace(keyspace) is null)
        {
            return null;
        }

        var (keys, bytes, read, samples) = (0, 0L, 0L, new List<Payload>());
        var changedAt = FindLastChange(view, keyspace, prefixes);
        foreach (var prefix in prefixes)
        {
            using var rows = view.OpenRows(keyspace, prefix.Span, default, default);
            for (var more = rows.Seek(prefix.Span); more && (!ValueKeys.Include(rows.Key) || rows.LeaveParts()); more = rows.Next())
            {
                if (keys == MaxRead || read >= MaxReadBytes)
                {
                    var stored = prefixes.Sum(one => view.EstimateBytes(keyspace, one.Span));
                    return new(keys, Math.Max(bytes, stored), IsExact: false, changedAt, [.. samples]);
                }

                var row = rows.Row;
                keys++;
                read += row.SizeBytes;
                bytes += rows.Key.Length + (row.IsReference ? ValueReference.Read(row.Value).LengthBytes : row.ValueLength);
                if (samples.Count < MaxSamples && row is { IsStub: false, IsReference: false, ValueLength: <= MaxSampleBytes })
                {
                    samples.Add(new(row.Value.ToArray()));
                }
            }
        }

        return new(keys, bytes, IsExact: true, changedAt, [.. samples]);
    }

    private static LogTime FindLastChange(View view, KeyspaceId keyspace, List<ReadOnlyMemory<byte>> prefixes)
    {
        var (records, read) = (0, 0L);
        using var past = view.OpenPast(keyspace);
        for (var more = past.Seek(view.Position.Revision); more && records++ < MaxRead && read < MaxReadBytes; more = past.Previous())
        {
            read += past.Record.Bytes.Length;
            var reader = new ByteReader(past.Record.MutationBytes);
            for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
            {
                var mutation = MutationFormat.Read(ref reader);
                foreach (var prefix in prefixes)
                {
                    if (mutation.ChangesBelow(prefix.Span))
                    {
                        return view.ToWall(past.Record.Header.LogTime);
                    }
                }
            }
        }

        return LogTime.None;
    }
}
