using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>How the dashboard sees the cluster: a port, so that a test can own what there is to be seen. Safe for concurrent use.</summary>
internal interface IClusterView : IAsyncDisposable
{
    /// <summary>As <see cref="OverviewReader.LookAsync"/>.</summary>
    Task<Overview> LookAsync(CancellationToken cancellation);

    /// <summary>As <see cref="OverviewReader.NodesAsync"/>.</summary>
    Task<ClusterStatus> NodesAsync(RegionName region, CancellationToken cancellation);

    /// <summary>As <see cref="OverviewReader.TrendAsync"/>.</summary>
    Task<NodeTrend> TrendAsync(RegionName region, NodeId node, CancellationToken cancellation);

    /// <summary>As <see cref="OverviewReader.Borrow"/>.</summary>
    QuicksilverClient Connect(RegionName region, TimeSpan deadline);

    /// <summary>As <see cref="OverviewReader.SteerAsync"/>. A view that only shows has no node to steer.</summary>
    Task<SteeringOutcome[]> SteerAsync(SteeringCommand command, RegionName region, NodeId? only, CancellationToken cancellation) =>
        Task.FromResult<SteeringOutcome[]>([]);
}

/// <summary>Sees a cluster through its gateways.</summary>
internal sealed class ClusterView(DashboardOptions options, TimeProvider time, ILoggerFactory loggers) : IClusterView
{
    private readonly OverviewReader _reader =
        new(options.GivenGateways, time, loggers) { Certificate = options.Certificate, Relay = options.Relay };

    /// <inheritdoc/>
    public Task<Overview> LookAsync(CancellationToken cancellation) => _reader.LookAsync(cancellation);

    /// <inheritdoc/>
    public Task<ClusterStatus> NodesAsync(RegionName region, CancellationToken cancellation) => _reader.NodesAsync(region, cancellation);

    /// <inheritdoc/>
    public Task<NodeTrend> TrendAsync(RegionName region, NodeId node, CancellationToken cancellation) => _reader.TrendAsync(region, node, cancellation);

    /// <inheritdoc/>
    public QuicksilverClient Connect(RegionName region, TimeSpan deadline) => _reader.Borrow(region, deadline);

    /// <inheritdoc/>
    public Task<SteeringOutcome[]> SteerAsync(SteeringCommand command, RegionName region, NodeId? only, CancellationToken cancellation) =>
        _reader.SteerAsync(command, region, only, cancellation);

    public ValueTask DisposeAsync() => _reader.DisposeAsync();
}
