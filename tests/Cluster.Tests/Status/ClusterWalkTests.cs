using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Testing;

namespace Quicksilver.Cluster.Tests;

/// <summary>Goal: the time limits of silent gateways overlap. Method: ports that accept connections and never answer.</summary>
public sealed class ClusterWalkTests
{
    [Fact]
    public async Task Further_gateways_are_tried_while_the_first_is_still_awaited()
    {
        List<TcpListener> silent = [.. Enumerable.Range(0, 3).Select(_ => new TcpListener(IPAddress.Loopback, 0))];
        silent.ForEach(port => port.Start());
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        var inspector = new ClusterInspector([.. silent.Select(port => $"{port.LocalEndpoint}")], TimeProvider.System, NullLoggerFactory.Instance)
        {
            Timeout = 10 * Eventually.Deadline,
        };

        var status = inspector.StatusAsync(enough.Token);
        await Eventually.TrueAsync(() => silent.TrueForAll(port => port.Pending()), "a connection to each gateway", enough.Token);

        await enough.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => status);
        silent.ForEach(port => port.Dispose());
    }
}
