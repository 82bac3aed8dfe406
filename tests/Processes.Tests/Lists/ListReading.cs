using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing.Checkers;

namespace Quicksilver.Processes.Tests;

/// <summary>Reads a list in every way that an application has, until it is stopped. <c>tests/SteadyWriter</c> compiles it too.</summary>
/// <param name="report">Gets each read that differs from the one before it, on any thread. The reader of a read is its way.</param>
internal sealed class ListReading(IKeyspace keyspace, VersionedList list, Action<ListRead> report, CancellationToken stop)
{
    public static readonly string[] Ways = ["get", "scan", "watch", "table"];

    private static readonly TimeSpan s_minRest = TimeSpan.FromMilliseconds(20);

    private readonly Dictionary<string, ListRead> _last = [];

    /// <summary>The keys of <see cref="VersionedList.Sample"/>, in one call.</summary>
    public static async Task<ListRead> GetAsync(IKeyspace keyspace, VersionedList list, ReadOptions? options, CancellationToken stop)
    {
        var keys = list.Sample.Select(VersionedList.KeyOf).ToList();
        var entries = await keyspace.GetManyAsync(keys.ConvertAll(key => (Key)key), options, stop);
        var rows = keys.Zip(entries).Where(row => row.Second is not null);
        return list.Identify("get", rows.Select(row => KeyValuePair.Create(row.First, Parse(list, row.Second!))), list.Sample);
    }

    /// <summary>Ends as soon as one way fails.</summary>
    public async Task RunAsync() => await await Task.WhenAny(
        RepeatAsync(async () => Report(await GetAsync(keyspace, list, null, stop))), RepeatAsync(ScanAsync),
        RepeatAsync(WatchAsync), RepeatAsync(FollowTableAsync));

    private static ListValue Parse(VersionedList list, Entry entry) => list.Parse(entry.Value.Span, entry.Revision);

    /// <summary>Rests longer than it reads, so that the nodes get most of the machine.</summary>
    private async Task RepeatAsync(Func<Task> read)
    {
        while (true)
        {
            var (start, rest) = (TimeProvider.System.GetTimestamp(), s_minRest);
            try
            {
                await read();
                rest += TimeSpan.FromSeconds(Math.Min(5, 3 * TimeProvider.System.GetElapsedTime(start).TotalSeconds));
            }
            catch (QuicksilverException e) when (e.Code != QuicksilverErrorCode.Damaged)
            {
                // A read may fail while its node is away. It must not be wrong.
            }

            await Task.Delay(rest, TimeProvider.System, stop);
        }
    }

    private async Task ScanAsync()
    {
        var rows = keyspace.ScanAsync(cancellation: stop).Select(row => KeyValuePair.Create(row.Key.ToString(), Parse(list, row.Entry)));
        Report(list.Identify("scan", await rows.ToListAsync(stop)));
    }

    private async Task WatchAsync()
    {
        var rows = new Dictionary<string, ListValue>();
        await foreach (var next in keyspace.WatchAsync(new() { WithInitialState = true }, stop))
        {
            foreach (var change in (next as WatchEvent.Loading)?.Changes ?? (next as WatchEvent.Changed)?.Changes ?? [])
            {
                if (change is Change.Put put)
                {
                    rows[put.Key.ToString()] = Parse(list, put.Entry);
                }
                else
                {
                    rows.Remove(((Change.Deleted)change).Key.ToString());
                }
            }

            if (next is WatchEvent.Loaded or WatchEvent.Changed)
            {
                Report(list.Identify("watch", rows));
            }
        }
    }

    private async Task FollowTableAsync()
    {
        var options = new TableOptions<ListValue> { Parse = entry => Parse(list, entry), StartTimeout = TimeSpan.FromMinutes(2) };
        await using var table = await keyspace.OpenTableAsync(options, stop);
        while (true)
        {
            var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            using var callback = table.GetChangeToken().RegisterChangeCallback(_ => changed.TrySetResult(), null);
            Report(list.Identify("table", table.Current));
            await changed.Task.WaitAsync(stop);
        }
    }

    private void Report(ListRead read)
    {
        lock (_last)
        {
            if (_last.GetValueOrDefault(read.Reader) != read)
            {
                report(_last[read.Reader] = read);
            }
        }
    }
}
