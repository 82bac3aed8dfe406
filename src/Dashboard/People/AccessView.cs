using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Dashboard;

/// <summary>The cluster's policies, read again when a request finds them old. One read at a time. Safe for concurrent use.</summary>
internal sealed class AccessView(ClusterClients clients, TimeProvider time)
{
    public static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(2);

    /// <summary>How long a request waits for newer ones, if older ones will do.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private Task<AccessPolicy>? _reading;
    private long _startedAt;
    private volatile AccessPolicy? _last;

    /// <summary>Throws <see cref="QuicksilverException"/> if the cluster does not answer.</summary>
    /// <param name="mayBeOld">True to get the last ones in that case, because the dashboard is needed most during an outage.</param>
    public async Task<AccessPolicy> GetAsync(bool mayBeOld, CancellationToken cancellation)
    {
        Task<AccessPolicy> reading;
        lock (_gate)
        {
            if (_reading is null || (_reading.IsCompleted && time.GetElapsedTime(_startedAt) >= MaxAge))
            {
                (_startedAt, _reading) = (time.GetTimestamp(), Task.Run(ReadAsync, CancellationToken.None));
            }

            reading = _reading;
        }

        if (!mayBeOld || _last is null)
        {
            return await reading.WaitAsync(cancellation).ConfigureAwait(false);
        }

        await ((Task)reading.WaitAsync(Patience, time, cancellation)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return _last;
    }

    private async Task<AccessPolicy> ReadAsync()
    {
        var rows = await AccessRowsReader.ReadAsync(clients.OpenOwn(), ReadOptions.Eventual, CancellationToken.None).ConfigureAwait(false);
        var block = new ByteWriter();
        rows.ForEach(row => AccessRowBlock.WriteRow(block, row.Key.Span, row.Entry.Value.Span));
        var stored = PolicyOf(block.WrittenSpan);

        // The rows of a paused node lack later removals, which it enforces all the same.
        var newest = await clients.ReadNewestAccessAsync().ConfigureAwait(false);
        return _last = newest is null || newest.Rows.Span.SequenceEqual(block.WrittenSpan)
            ? stored
            : stored.NarrowedBy(PolicyOf(newest.Rows.Span));
    }

    private static AccessPolicy PolicyOf(ReadOnlySpan<byte> rows)
    {
        var policy = AccessPolicy.Empty;
        for (var reader = new ByteReader(rows); reader.Remaining > 0;)
        {
            policy = policy.WithPut(AccessRowBlock.ReadRow(ref reader, out var value), value);
        }

        return policy;
    }
}
