using Microsoft.Extensions.Logging;
using Quicksilver.Model;

namespace Quicksilver.Replication;

/// <summary>A link of an <see cref="IUpstream"/>.</summary>
internal sealed class PullLink(IUpstream upstream, UpstreamConnection connection) : IPullLink
{
    public UpstreamConnection Connection => connection;

    public string Gateway => connection.Gateway;

    public void Heard(TimeSpan? age, LogPosition position, bool isPaused) => upstream.Heard(connection, age, position, isPaused);

    public void Leave(SourceFault fault, string why) => upstream.Leave(connection, fault, why);
}

/// <summary>Reports the links of an upstream as they come and go, each with its round-trip time.</summary>
/// <param name="report">Gets LinkUp with its link, and LinkLost; on any thread.</param>
internal sealed partial class LinkFollower(
    IUpstream upstream, Action<PullEvent, PullLink?> report, TimeProvider time, ILogger logger, CancellationToken stop)
{
    private const int Measurements = 4;
    private static readonly TimeSpan MeasureTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Before a link is made again whose making or end threw what nobody expected.</summary>
    private static readonly TimeSpan LinkPause = TimeSpan.FromMilliseconds(250);

    private PullLink? _current;

    /// <summary>The link that is up, or null. It may not have been reported yet.</summary>
    public PullLink? Current => Volatile.Read(ref _current);

    /// <summary>Runs until the replicator stops. Nothing else may end it: without it nothing is ever pulled again.</summary>
    public async Task RunAsync()
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await FollowLinkAsync().ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                // Stopped in order.
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                LogLinkFailed(e);
                await Task.Delay(LinkPause, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async Task FollowLinkAsync()
    {
        var connection = await upstream.ConnectAsync(stop).ConfigureAwait(false);
        var link = new PullLink(upstream, connection);
        Volatile.Write(ref _current, link);
        try
        {
            var roundTrip = connection.RoundTrip ?? await MeasureAsync(connection).ConfigureAwait(false);
            report(new PullEvent.LinkUp(connection.Node, upstream.Others, roundTrip) { Standing = upstream.StandingOf(connection) }, link);

            var lost = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            using var registration = connection.Lost.Register(() => lost.TrySetResult());
            await lost.Task.WaitAsync(stop).ConfigureAwait(false);
        }
        finally
        {
            Volatile.Write(ref _current, null);
            report(new PullEvent.LinkLost(), null);
        }
    }

    /// <summary>How long a call takes there and back: the shortest of a few, because the first makes connections and code.</summary>
    private async Task<TimeSpan> MeasureAsync(UpstreamConnection connection)
    {
        var shortest = TimeSpan.MaxValue;
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(stop, connection.Lost);
        try
        {
            for (var i = 0; i < Measurements; i++)
            {
                var start = time.GetTimestamp();
                await connection.Source.DescribeAsync(bound.Token).AsTask().WaitAsync(MeasureTimeout, time, bound.Token).ConfigureAwait(false);
                var elapsed = time.GetElapsedTime(start);
                shortest = elapsed < shortest ? elapsed : shortest;
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException && !stop.IsCancellationRequested)
        {
            // It will be seen whether the source answers.
        }

        return shortest == TimeSpan.MaxValue ? TimeSpan.Zero : shortest;
    }

    [LoggerMessage(18, LogLevel.Error, "Unexpected error of the connection to the upstream; connecting again. Report this as a bug")]
    private partial void LogLinkFailed(Exception e);
}
