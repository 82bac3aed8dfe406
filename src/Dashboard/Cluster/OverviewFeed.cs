using Microsoft.AspNetCore.Http;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>The overview for any number of browsers, over one look a second at most, and none while nobody is there.</summary>
internal sealed class OverviewFeed : IAsyncDisposable
{
    /// <summary>Pages that are open at a time. Each costs what is sent to it.</summary>
    public const int MaxViewers = 100;

    /// <summary>The page takes a stream for broken that is silent for 10 s.</summary>
    private static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(3);

    /// <summary>Regions whose past is fetched, the worst first. Each takes a connection.</summary>
    private const int MaxRecalledRegions = 16;

    private readonly IClusterView _view;
    private readonly DashboardOptions _options;
    private readonly KnownGateways _known;
    private readonly TimeProvider _time;
    private readonly Trend _trend;
    private readonly SharedLook<Overview> _looks;
    private volatile Told _told = new((-1, 0), default);
    private int _viewers;
    private Task _recalling = Task.CompletedTask;
    private bool _hasGap;
    private volatile bool _isChartWanted;

    public OverviewFeed(DashboardOptions options, IClusterView view, KnownGateways known, TimeProvider time)
    {
        (_options, _view, _known, _time, _trend) = (options, view, known, time, new(time));
        _looks = new(LookAsync, time);
    }

    /// <param name="State">Number of the look, and its age in whole seconds: what is told is the same while both are.</param>
    private sealed record Told((long Number, long Seconds) State, ReadOnlyMemory<byte> Json);

    private async Task<Overview> LookAsync(CancellationToken cancellation)
    {
        var overview = await _view.LookAsync(cancellation).ConfigureAwait(false);
        _known.Learn(overview);
        _hasGap |= _trend.Add(overview);
        if (_hasGap && _isChartWanted && _recalling.IsCompleted)
        {
            var regions = overview.Regions.Where(region => region.Level != HealthLevel.Silent).Take(MaxRecalledRegions);
            var ofHub = overview.Hub is { } hub ? RecallAsync(hub.Region, isHub: true, cancellation) : Task.CompletedTask;
            _recalling = Task.WhenAll([ofHub, .. regions.Select(region => RecallAsync(region.Region, isHub: false, cancellation))]);
            _hasGap = false;
        }

        _isChartWanted = false;
        return overview;
    }

    /// <summary>Fills the charts for a time without viewers: from the hub's oldest node, or the node of a region that lags most.</summary>
    private async Task RecallAsync(RegionName region, bool isHub, CancellationToken cancellation)
    {
        try
        {
            var nodes = (await _view.NodesAsync(region, cancellation).ConfigureAwait(false)).Nodes;
            if (nodes.MaxBy(one => isHub ? one.Uptime : one.Lag) is { } node)
            {
                _trend.Add(await _view.TrendAsync(region, node.Node, cancellation).ConfigureAwait(false), isHub);
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The chart keeps its gap, and the overview says what is wrong with the region.
        }
    }

    /// <summary>What was seen last; null before anything was.</summary>
    public async ValueTask<Overview?> FindAsync(CancellationToken cancellation) => (await _looks.GetAsync(cancellation).ConfigureAwait(false)).Value;

    /// <summary>The overview as JSON.</summary>
    public async ValueTask<ReadOnlyMemory<byte>> GetAsync(CancellationToken cancellation) => (await TellAsync(cancellation).ConfigureAwait(false)).Json;

    private async ValueTask<Told> TellAsync(CancellationToken cancellation)
    {
        _isChartWanted = true;
        var seen = await _looks.GetAsync(cancellation).ConfigureAwait(false);
        var age = seen.Value is null ? TimeSpan.Zero : _time.GetElapsedTime(seen.At);
        var state = (seen.Number, (long)age.TotalSeconds);
        var told = _told;

        // Written once for all. Two at the same time write the same.
        return told.State == state ? told : _told = new(state, JsonText.Of(json => OverviewJson.Write(json, seen, age, _options.GivenGateways, _trend)));
    }

    /// <summary>Sends the overview at once and after each change, until the browser is gone. False where too many are there already.</summary>
    public async Task<bool> RunAsync(HttpContext context, CancellationToken stop)
    {
        try
        {
            if (Interlocked.Increment(ref _viewers) > MaxViewers)
            {
                return false;
            }

            var stream = new EventStream(context);
            var sentAt = 0L;
            for (Told? last = null; ;)
            {
                var told = await TellAsync(stop).ConfigureAwait(false);
                if (told != last || _time.GetElapsedTime(sentAt) >= MaxSilence)
                {
                    await stream.WriteAsync(told.Json).ConfigureAwait(false);
                    (last, sentAt) = (told, _time.GetTimestamp());
                }

                await Task.Delay(SharedLook<Overview>.Period, _time, stop).ConfigureAwait(false);
            }
        }
        finally
        {
            Interlocked.Decrement(ref _viewers);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _looks.DisposeAsync().ConfigureAwait(false);
        await _recalling.ConfigureAwait(false);
    }
}
