using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>Goal: connections that say nothing do not fill a gateway. Method: connections of pipes, on fake time.</summary>
public sealed class GatewayHelloMiddlewareTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly GatewayHelloMiddleware _middleware;
    private int _handedOn;

    public GatewayHelloMiddlewareTests() => _middleware = new([1, 2, 3], new(max: 2), _time);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private (Task Handled, IDuplexPipe Client) Connect()
    {
        var (client, server) = (new Pipe(), new Pipe());
        var context = new DefaultConnectionContext("test", new Duplex(client.Reader, server.Writer), new Duplex(server.Reader, client.Writer));
        var handled = _middleware.HandleAsync(context, _ =>
        {
            _handedOn++;
            return Task.CompletedTask;
        });
        return (handled, new Duplex(server.Reader, client.Writer));
    }

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    [Fact]
    public async Task A_connection_that_sends_nothing_or_half_a_request_is_closed_after_a_while()
    {
        var silent = Connect();
        var half = Connect();
        await half.Client.Output.WriteAsync(GatewayHello.Request[..3].ToArray(), Stop);
        Assert.False(silent.Handled.IsCompleted || half.Handled.IsCompleted);
        _time.Advance(GatewayHelloMiddleware.Patience);
        await Task.WhenAll(silent.Handled, half.Handled).WaitAsync(Eventually.Deadline, Stop);
        Assert.Equal(0, _handedOn);
    }

    [Fact]
    public async Task Connections_that_send_nothing_are_bounded_and_those_that_speak_are_not()
    {
        foreach (var _ in new int[5])
        {
            var (handled, client) = Connect();
            await client.Output.WriteAsync("Orleans"u8.ToArray(), Stop);
            await handled.WaitAsync(Eventually.Deadline, Stop);
        }

        Assert.Equal(5, _handedOn);
        Assert.Equal([false, false, true], new[] { Connect(), Connect(), Connect() }.Select(connection => connection.Handled.IsCompleted));
    }
}
