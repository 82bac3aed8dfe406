using System.Collections.Immutable;
using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace Quicksilver.Core;

/// <summary>What reports need from the application's host: when it runs, its health checks, and how it ends. Thread-safe.</summary>
internal sealed class ReportingHost
{
    private static readonly TimeSpan s_checkLimit = TimeSpan.FromSeconds(5);

    private volatile Func<CancellationToken, Task<string[]>>? _findFailingChecks;
    private volatile Func<string?>? _findFailedService;
    private volatile bool _isStopping;
    private RequestCounter[] _counters = [];
    private CatchUp[] _tables = [];

    public event Action? Started;

    public event Action? Stopping;

    /// <summary>The counters that want the calls of the grains and hubs of the host.</summary>
    public RequestCounter[] Counters => Volatile.Read(ref _counters);

    public CatchUp[] Tables => Volatile.Read(ref _tables);

    /// <summary>True if the application has a host. To be set before the first report.</summary>
    public bool IsExpected { get; set; }

    /// <summary>To be set before the first report. Without a host, they are not shared.</summary>
    public HostReaders Readers { get; set; } = new();

    /// <summary>Of the host's metrics; null until it starts.</summary>
    public IMeterFactory? Meters { get; set; }

    /// <summary>The events of ASP.NET Core; null without it. To be set before <see cref="Meters"/>.</summary>
    public DiagnosticListener? Diagnostics { get; set; }

    /// <summary>Meanwhile a report would be healthy without the health checks.</summary>
    public bool IsStarting => IsExpected && _findFailingChecks is null;

    public bool IsStopping => _isStopping;

    /// <summary>Why the application ends, if that is a failure; else null. A host that was never asked to start has not failed.</summary>
    public string? Crash => _findFailedService is not { } find ? null
        : find() is { } service ? $"The application stopped because {service} failed."
        : IsStarting && !_isStopping ? "The host of the application failed to start."
        : null;

    public void OnStarting(Func<string?> findFailedService) => _findFailedService = findFailedService;

    public void OnStarted(Func<CancellationToken, Task<string[]>> findFailingChecks)
    {
        _findFailingChecks = findFailingChecks;
        Started?.Invoke();
    }

    public void Add(RequestCounter counter) => ImmutableInterlocked.Update(ref _counters, all => [.. all, counter]);

    public void Remove(RequestCounter counter) => ImmutableInterlocked.Update(ref _counters, all => Array.FindAll(all, one => one != counter));

    public void Add(CatchUp table) => ImmutableInterlocked.Update(ref _tables, all => [.. all, table]);

    public void Remove(CatchUp table) => ImmutableInterlocked.Update(ref _tables, all => Array.FindAll(all, one => one != table));

    public void OnStopping()
    {
        _isStopping = true;
        Stopping?.Invoke();
    }

    /// <summary>Only the names of failing checks: the description of a check may quote a value.</summary>
    public async Task<ReaderFault[]> CheckAsync(CancellationToken stop)
    {
        if (_findFailingChecks is not { } find)
        {
            return [];
        }

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(s_checkLimit);
        try
        {
            var failing = await find(limit.Token).WaitAsync(limit.Token).ConfigureAwait(false);
            var text = $"Failing health checks: {string.Join(", ", failing)}.";
            return [.. failing.Select(name => new ReaderFault($"check {name}", text) { Reason = ReaderReasons.FailingChecks })];
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            var failure = limit.IsCancellationRequested ? $"did not end within {s_checkLimit.TotalSeconds} s" : $"threw {e.GetType().Name}";
            return [new(null, $"The health checks {failure}.")];
        }
    }
}
