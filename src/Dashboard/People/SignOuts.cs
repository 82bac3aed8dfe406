using System.Collections.Concurrent;
using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Ends sign-ins: here at once, and at other dashboards through <see cref="SignOutRows"/>. Safe for concurrent use.</summary>
internal sealed class SignOuts(ClusterClients clients, TimeProvider time) : IAsyncDisposable
{
    /// <summary>How long a person waits for the hub.</summary>
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan s_maxPause = TimeSpan.FromSeconds(30);

    /// <summary>Longer than any sign-in, with a margin for clocks.</summary>
    private static readonly TimeSpan s_kept = Person.MaxLife + TimeSpan.FromDays(1);

    // Both have at most one entry for each person whom a trust rule has admitted.
    private readonly ConcurrentDictionary<string, long> _known = new();
    private readonly Dictionary<string, TaskCompletionSource<string?>> _unwritten = [];

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _stop = new();
    private Task? _writing;

    /// <summary>Returns the latest sign-out that this dashboard has seen, so that a node that lags brings no sign-in back.</summary>
    public long Note(Person person, long signedOut) => signedOut == 0
        ? _known.GetValueOrDefault(person.SignOutKey())
        : _known.AddOrUpdate(person.SignOutKey(), signedOut, (_, known) => Math.Max(known, signedOut));

    /// <summary>Returns why the hub has not recorded it yet, or null. The write is retried as long as this dashboard runs.</summary>
    /// <param name="upTo">The person's sign-ins that began up to then end.</param>
    public async Task<string?> EndAsync(Person person, long upTo)
    {
        var attempt = new TaskCompletionSource<string?>(TaskCreationOptions.RunContinuationsAsynchronously);
        Note(person, upTo);
        lock (_gate)
        {
            _unwritten[person.SignOutKey()] = attempt;
            _writing ??= Task.Run(WriteAllAsync, CancellationToken.None);
        }

        try
        {
            return await attempt.Task.WaitAsync(s_patience, time).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return "The hub has not recorded it yet.";
        }
    }

    private async Task WriteAllAsync()
    {
        var pause = TimeSpan.FromSeconds(1);
        while (Next() is var (key, attempt))
        {
            try
            {
                await WriteAsync(key).ConfigureAwait(false);
                lock (_gate)
                {
                    _ = _unwritten[key] == attempt && _unwritten.Remove(key);
                }

                attempt.TrySetResult(null);
            }
            catch (QuicksilverException e)
            {
                attempt.TrySetResult(e.Message);
                await Task.Delay(pause, time, _stop.Token).ConfigureAwait(false);
                pause = 2 * pause < s_maxPause ? 2 * pause : s_maxPause;
            }
        }
    }

    private KeyValuePair<string, TaskCompletionSource<string?>>? Next()
    {
        lock (_gate)
        {
            _writing = _unwritten.Count == 0 ? null : _writing;
            return _unwritten.Count == 0 ? null : _unwritten.First();
        }
    }

    /// <summary>Invariant: the time in a row never decreases.</summary>
    private async Task WriteAsync(string key)
    {
        var (rows, upTo) = (clients.OpenOwn().Keyspace(AccessRows.Keyspace.Value), _known[key]);
        while (await rows.GetAsync(key, ReadOptions.Linearizable, _stop.Token).ConfigureAwait(false) is var row
            && (row is null || SignOutRows.TimeOf(row.Value.Span) < upTo))
        {
            var options = new WriteOptions { IfRevision = row?.Revision ?? Revision.None, TimeToLive = s_kept };
            await rows.PutAsync(key, upTo.ToString(CultureInfo.InvariantCulture), options, _stop.Token).ConfigureAwait(false);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await (_writing ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }
}
