using System.Collections.Concurrent;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>One run of an application with a table and two indexes. It keeps every state that the table publishes.</summary>
internal sealed class RecordedTable : IAsyncDisposable
{
    private const int IndexKeys = 7;

    private static readonly TableIndex<int, int> s_byRemainder = new(value => value % IndexKeys);

    /// <summary>A row has none, one or two of these keys.</summary>
    private static readonly TableIndex<int, int> s_byBit = new(value => Enumerable.Range(0, 2).Where(bit => HasBit(value, bit)));

    private readonly ConcurrentQueue<TableState<int>> _states = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly QuicksilverClient _client;
    private readonly Task _running;

    public RecordedTable(QuicksilverClient client, string keyspace, string prefix, string? file)
    {
        var options = new TableOptions<int>
        {
            Prefix = prefix, CacheFile = file, StartTimeout = Eventually.Deadline, Indexes = { s_byRemainder, s_byBit },
        };
        var reader = new TableReader<int>(client.Readers, KeyspaceName.Parse(keyspace), options, (state, _, _) => _states.Enqueue(state), Log);
        (_client, _running) = (client, Task.Run(() => reader.Start(_stop.Token)));
    }

    public LogLines Log { get; } = new();

    public bool HasEnded => _running.IsCompleted;

    /// <param name="position">Null waits for any state.</param>
    public Task ReachesAsync(LogPosition? position) => Eventually.TrueAsync(
        () => _states.LastOrDefault() is { } last && (position is not { } goal || last.Position.Covers(goal)), $"a table at {position}",
        TestContext.Current.CancellationToken, found: () => $"{_states.LastOrDefault()}\n{string.Join('\n', Log.Lines)}");

    /// <summary>No state may be a mixture or go back within its history, and each index must equal its rows.</summary>
    public void Check(KnownHistory history)
    {
        Assert.All(_states.GroupBy(state => state.Position.History, state => state.Revision), seen => Assert.Equal(seen.Order(), seen));
        foreach (var same in _states.GroupBy(state => (state.Segments, state.Indexes)))
        {
            var (first, rows) = (same.First(), same.First().ToArray());
            var digest = KnownHistory.DigestOf(rows);
            Assert.All(same, state => Assert.True(
                history.DigestAt(state.Position) == digest && state.Count == rows.Length, $"{state} is wrong.\n{string.Join('\n', Log.Lines)}"));
            CheckIndex(first, rows, s_byRemainder, IndexKeys, (value, key) => value % IndexKeys == key);
            CheckIndex(first, rows, s_byBit, 2, HasBit);
        }
    }

    private static bool HasBit(int value, int bit) => (value >> (4 * bit)) % 16 == 0;

    private static void CheckIndex(
        TableState<int> state, KeyValuePair<string, int>[] rows, TableIndex<int, int> index, int keys, Func<int, int, bool> has)
    {
        for (var key = 0; key < keys; key++)
        {
            var (expected, found) = (Array.FindAll(rows, row => has(row.Value, key)), state.Find(index, key));
            Assert.Equal((expected.Length, KnownHistory.DigestOf(expected)), (found.Count, KnownHistory.DigestOf(found)));
        }
    }

    /// <summary>Writes the cache file. May be called twice.</summary>
    public async ValueTask DisposeAsync()
    {
        if (!HasEnded)
        {
            await _stop.CancelAsync();
            await _running;
            await _client.DisposeAsync();
            _stop.Dispose();
        }
    }
}
