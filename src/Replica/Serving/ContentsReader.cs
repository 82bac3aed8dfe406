using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Finds the sizes and the last changes for one page of keyspaces, from a bounded number of rows and records.</summary>
internal sealed class ContentsReader(KeyspaceCounter sizes)
{
    /// <summary>Both limits hold once for the samples, and once for the records.</summary>
    private const int MaxRead = 1_000, MaxReadBytes = 1 << 20;

    /// <summary>What the search for one prefix in a bulk transaction counts as: about one of its parts.</summary>
    private const int BulkReadBytes = 256 << 10;

    private const int MaxSamples = 8, MaxSampleBytes = 2_048;

    private long _work = KeyspaceCounter.StepWork;

    /// <summary>Null if the node does not replicate the keyspace.</summary>
    /// <param name="prefixes">In order; none of them covers another.</param>
    public KeyspaceContents? Read(View view, KeyspaceName name, List<ReadOnlyMemory<byte>> prefixes)
    {
        if (view.FindKeyspace(name) is not { Id: var keyspace } || view.FindKeyspace(keyspace) is not { } state)
        {
            return null;
        }

        var size = sizes.Measure(view, state, prefixes, ref _work);
        return new(size.Keys, size.Bytes, size.IsExact, FindLastChange(view, keyspace, prefixes), FindSamples(view, keyspace, prefixes))
        {
            IsEstimate = !size.IsExact, IsCounting = size.IsCounting,
        };
    }

    private static Payload[] FindSamples(View view, KeyspaceId keyspace, List<ReadOnlyMemory<byte>> prefixes)
    {
        var (keys, read, samples) = (0, 0L, new List<Payload>());
        foreach (var prefix in prefixes)
        {
            using var rows = view.OpenRows(keyspace, prefix.Span, default, default);
            for (var more = rows.Seek(prefix.Span); more && (!ValueKeys.Include(rows.Key) || rows.LeaveParts()); more = rows.Next())
            {
                if (samples.Count == MaxSamples || keys++ == MaxRead || read >= MaxReadBytes)
                {
                    return [.. samples];
                }

                var row = rows.Row;
                read += row.SizeBytes;
                if (row is { IsStub: false, IsReference: false, ValueLength: <= MaxSampleBytes })
                {
                    samples.Add(new(row.Value.ToArray()));
                }
            }
        }

        return [.. samples];
    }

    private static LogTime FindLastChange(View view, KeyspaceId keyspace, List<ReadOnlyMemory<byte>> prefixes)
    {
        var (records, read) = (0, 0L);
        using var past = view.OpenPast(keyspace);
        for (var more = past.Seek(view.Position.Revision); more && records++ < MaxRead && read < MaxReadBytes; more = past.Previous())
        {
            read += past.Record.Bytes.Length;
            if (past.Record.IsBulk)
            {
                if (!view.HasChangesOf(past.Record))
                {
                    break;
                }

                var isBelow = false;
                RecordChanges.VisitBulk(view, past.Record, prefixes, default, (_, _) =>
                {
                    isBelow = true;
                    return false;
                });
                if (isBelow)
                {
                    return view.ToWall(past.Record.Header.LogTime);
                }

                read += prefixes.Count * (long)BulkReadBytes;
            }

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
