using System.Diagnostics.Metrics;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>The sizes of a node's largest keyspaces as metrics. Each collection counts a bounded part of the keyspaces, in turn.</summary>
internal sealed class KeyspaceGauges(NodeContext node, TimeProvider time)
{
    public const int MaxKeyspaces = 100;

    /// <summary>The work of one collection, and what the lookup of a keyspace counts towards it.</summary>
    private const int RoundWork = 3 * KeyspaceCounter.StepWork, KeyspaceWork = 100;

    /// <summary>The gauges of one collection share a round.</summary>
    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private Dictionary<KeyspaceName, MeasuredSize> _largest = [];
    private byte[] _next = [];
    private long? _countedAt;

    public void AddTo(Meter meter)
    {
        meter.CreateObservableGauge(
            "quicksilver.keyspace.keys", () => Observe(size => size.Keys), description: "Keys of the 100 largest keyspaces, by keyspace.");
        meter.CreateObservableGauge(
            "quicksilver.keyspace.size", () => Observe(size => size.Bytes), unit: "By",
            description: "Keys, values and metadata of the 100 largest keyspaces without compression, by keyspace.");
        meter.CreateObservableGauge(
            "quicksilver.keyspace.estimated", () => Observe(size => size.IsExact ? 0 : 1),
            description: "1 while the keys and the size of a keyspace are estimates, by keyspace.");
    }

    private Measurement<long>[] Observe(Func<MeasuredSize, long> select)
    {
        lock (_gate)
        {
            if (_countedAt is not { } last || time.GetElapsedTime(last) >= MinPause)
            {
                Count();
                _countedAt = time.GetTimestamp();
            }

            return [.. _largest.Select(one => new Measurement<long>(select(one.Value), KeyValuePair.Create("keyspace", (object?)one.Key.Value)))];
        }
    }

    private void Count()
    {
        try
        {
            using var view = node.Store.AcquireView();
            CountNext(view);
            _largest = _largest.OrderByDescending(one => one.Value.Bytes).Where(one => Find(view, one.Key) is not null)
                .Take(MaxKeyspaces).ToDictionary();
        }
        catch (Exception e) when (e is StorageException or ObjectDisposedException)
        {
            // The scrub reports corruption, and a closed store has no sizes.
            _largest = [];
        }
    }

    private void CountNext(View view)
    {
        using var catalog = view.OpenRows(KeyspaceId.Catalog);
        var more = catalog.Seek(_next);
        for (long work = RoundWork; more && work >= KeyspaceCounter.StepWork; work -= KeyspaceWork, more = catalog.Next())
        {
            if (Find(view, KeyspaceName.Parse(Encoding.ASCII.GetString(catalog.Key))) is { } keyspace)
            {
                _largest[keyspace.Name] = node.Sizes.Measure(view, keyspace, [default], ref work);
            }
        }

        _next = more ? catalog.Key.ToArray() : [];
    }

    /// <summary>Null if the keyspace was deleted, or the node does not replicate it.</summary>
    private static KeyspaceState? Find(View view, KeyspaceName name) => view.FindKeyspace(name) is { } found ? view.FindKeyspace(found.Id) : null;
}
