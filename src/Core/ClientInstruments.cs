using System.Diagnostics;
using System.Diagnostics.Metrics;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>The metrics of one client and its tables. Safe for concurrent use.</summary>
internal sealed class ClientInstruments : IDisposable
{
    public const string MeterName = "Quicksilver.Client";

#if NET9_0_OR_GREATER
    private static readonly InstrumentAdvice<double> s_buckets =
        new() { HistogramBucketBoundaries = [0.0002, 0.0005, 0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10] };
#endif

    private readonly Meter _meter;
    private readonly Histogram<double> _duration;
    private readonly KeyValuePair<string, object?> _client;
    private readonly TimeProvider _time;
    private readonly List<ITableStatus> _tables = [];

    /// <param name="meters">Null outside of a host.</param>
    /// <param name="name">The key of a keyed client.</param>
    public ClientInstruments(IMeterFactory? meters, string? name, Func<bool> isConnected, TimeProvider time)
    {
        _meter = meters?.Create(MeterName) ?? new(MeterName);
        _client = new("client", name ?? "default");
        _time = time;
        _duration = _meter.CreateHistogram<double>(
#if NET9_0_OR_GREATER
            advice: s_buckets,
#endif
            name: "quicksilver.client.operation.duration", unit: "s", description: "The duration of operations, with their retries.");
        _meter.CreateObservableGauge(
            "quicksilver.client.connected", () => new Measurement<int>(isConnected() ? 1 : 0, _client),
            description: "1 while the client is connected to a node.");
        ObserveTables("quicksilver.table.stale", "1 while a table has not loaded, or may lack changes.", table => table.Problem is null ? 0 : 1);
        ObserveTables("quicksilver.table.revision", "The revision that a table serves.", table => table.Revision.Value);
        ObserveTables("quicksilver.table.keys", "The keys of a table.", table => table.Count);
        ObserveTables("quicksilver.table.invalid_keys", "The keys whose stored values a table cannot use.", table => table.InvalidCount);
    }

    public static string NameOf<TAnswer>()
    {
        if (typeof(TAnswer) == typeof(ScanAnswer))
        {
            return "scan";
        }

        return typeof(TAnswer) == typeof(GetManyAnswer) ? "get_many" : "history";
    }

    public Timing Start(string operation) => _duration.Enabled ? new(this, operation, _time.GetTimestamp()) : default;

    public void Add(ITableStatus table)
    {
        lock (_tables)
        {
            _tables.Add(table);
        }
    }

    public void Remove(ITableStatus table)
    {
        lock (_tables)
        {
            _tables.Remove(table);
        }
    }

    /// <summary>A meter of a factory ignores this, and ends with its host.</summary>
    public void Dispose() => _meter.Dispose();

    private void ObserveTables(string name, string description, Func<ITableStatus, long> read) => _meter.CreateObservableGauge<long>(
        name,
        () =>
        {
            lock (_tables)
            {
                return _tables.ConvertAll(table => new Measurement<long>(read(table), _client, new("table", table.Name)));
            }
        },
        description: description);

    private async ValueTask<T> RecordAsync<T>(ValueTask<T> running, string operation, long began)
    {
        string? error = null;
        try
        {
            return await running.ConfigureAwait(false);
        }
        catch (Exception e)
        {
            error = (e as QuicksilverException)?.Code.ToString() ?? e.GetType().Name;
            throw;
        }
        finally
        {
            var tags = new TagList { _client, { "operation", operation } };
            if (error is not null)
            {
                tags.Add("error.type", error);
            }

            _duration.Record(_time.GetElapsedTime(began).TotalSeconds, tags);
        }
    }

    /// <summary>An operation that has begun. The default records nothing, and costs nothing.</summary>
    internal readonly struct Timing(ClientInstruments? instruments, string operation, long began)
    {
        public ValueTask<T> Of<T>(ValueTask<T> running) => instruments is null ? running : instruments.RecordAsync(running, operation, began);
    }
}
