using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: a request between members ends when it stands still, soon, and never while it moves. Method: real connections on a fake clock.
/// </summary>
public sealed class RaftNetworkTests : IAsyncDisposable
{
    private const byte PreVote = 7;
    private const byte Entries = 4;

    private static readonly TimeSpan Election = TimeSpan.FromSeconds(0.5);

    private readonly FakeTimeProvider _time = new();
    private readonly RecordedLogger _logger = new();
    private readonly RaftNetwork _network;
    private readonly IPEndPoint _endpoint = new(IPAddress.Loopback, Ports.Free());
    private IConnectionListener? _listener;

    public RaftNetworkTests() => _network = new(Election, transport: null, _time, _logger);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_member_from_before_a_restore_is_refused_and_told_of()
    {
        var history = new HistoryId(1, 2).Restored(_time.GetUtcNow(), 3);

        // On real time, and so with an election timeout that a busy machine does not reach.
        var restored = new RaftNetwork(Eventually.Deadline, transport: null, TimeProvider.System, _logger) { History = () => history };
        await using var listener = await restored.BindAsync(_endpoint, Stop);
        var accepting = listener.AcceptAsync(Stop).AsTask();
        await using var old = await _network.ConnectAsync(_endpoint, Stop);
        await old.Transport.Output.WriteAsync(new[] { PreVote }, Stop);
        await Eventually.TrueAsync(() => _logger.Lines.Any(line => line.Contains("restored from a backup", StringComparison.Ordinal)), "a line about it", Stop);
        Assert.False(accepting.IsCompleted);

        await using var member = await restored.ConnectAsync(_endpoint, Stop);
        await member.Transport.Output.WriteAsync(new[] { Entries }, Stop);
        await using var accepted = Assert.IsAssignableFrom<ConnectionContext>(await accepting);
        Assert.Equal(new[] { Entries }, (await accepted.Transport.Input.ReadAsync(Stop)).Buffer.ToArray());
    }

    [Fact]
    public async Task A_member_without_data_hears_the_end_from_a_restored_hub_too()
    {
        var history = new HistoryId(1, 2).Restored(_time.GetUtcNow(), 3);
        var restored = new RaftNetwork(Eventually.Deadline, transport: null, TimeProvider.System, _logger) { History = () => history };
        await using var listener = await restored.BindAsync(_endpoint, Stop);
        using var client = new TcpClient();
        await client.ConnectAsync(_endpoint, Stop);

        // Longer than what members of that hub begin with.
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes("QSFORM1\n\u0001\u0005hub-2\u0003" + new string('r', 16)), Stop);
        Assert.Equal(0, await client.GetStream().ReadAsync(new byte[1], Stop));
    }

    [Fact]
    public async Task A_vote_that_is_not_answered_is_given_up_while_the_candidate_still_waits()
    {
        var (asking, _) = await ConnectAsync();
        await asking.Transport.Output.WriteAsync(new[] { PreVote }, Stop);
        Assert.InRange(await GivenUpAfterAsync(asking), TimeSpan.FromSeconds(0.3), TimeSpan.FromSeconds(0.45));
    }

    [Fact]
    public async Task A_heartbeat_that_is_not_answered_is_given_up_after_the_election_timeout()
    {
        var (asking, _) = await ConnectAsync();
        await asking.Transport.Output.WriteAsync(new[] { Entries }, Stop);
        Assert.InRange(await GivenUpAfterAsync(asking), Election, 1.5 * Election);
    }

    [Fact]
    public async Task A_large_request_goes_on_as_long_as_it_moves_and_no_longer()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux tells what has arrived.");
        using var listener = new TcpListener(_endpoint);

        // Small, or all pieces may have arrived before the first is read, and nothing would move any more.
        listener.Server.ReceiveBufferSize = 64 << 10;
        listener.Start();
        await using var asking = await _network.ConnectAsync(_endpoint, Stop);
        using var other = await listener.AcceptSocketAsync(Stop);
        var request = new byte[64 << 20];
        request[0] = Entries;
        var sending = asking.Transport.Output.WriteAsync(request, Stop).AsTask();

        // Longer than it may stand still, with a piece for each step of the clock.
        var piece = new byte[1 << 20];
        for (var i = 0; i < 20; i++)
        {
            for (var left = piece.Length; left > 0;)
            {
                left -= await other.ReceiveAsync(piece.AsMemory(0, left), Stop);
            }

            _time.Advance(2 * Election);
            Assert.False(asking.ConnectionClosed.IsCancellationRequested, $"Given up after {i} steps.");
        }

        Assert.False(sending.IsCompleted);
        Assert.True(await GivenUpAfterAsync(asking, stepSeconds: 0.1) < TimeSpan.FromSeconds(10));
        await Assert.ThrowsAnyAsync<Exception>(() => sending);
    }

    [Fact]
    public async Task Half_a_request_is_waited_for_shortly_and_the_next_one_for_ever()
    {
        var (asking, answering) = await ConnectAsync();
        var idle = answering.Transport.Input.ReadAsync(Stop).AsTask();
        _time.Advance(TimeSpan.FromHours(1));
        Assert.False(answering.ConnectionClosed.IsCancellationRequested);

        await asking.Transport.Output.WriteAsync(new[] { Entries }, Stop);
        answering.Transport.Input.AdvanceTo((await idle).Buffer.End);
        var rest = answering.Transport.Input.ReadAsync(Stop).AsTask();
        Assert.InRange(await GivenUpAfterAsync(answering), Election, 1.5 * Election);
        await Assert.ThrowsAsync<ConnectionResetException>(() => rest);
    }

    [Fact]
    public async Task After_a_commit_notice_neither_side_waits_for_more()
    {
        var (asking, answering) = await ConnectAsync();
        CommitNotice.Write(asking.Transport.Output, new(new(1), new(1)));
        await asking.Transport.Output.FlushAsync(Stop);
        await answering.Transport.Input.FillAsync(new byte[1 + CommittedRequest.Bytes], Stop);
        var next = answering.Transport.Input.ReadAsync(Stop).AsTask();

        _time.Advance(10 * Election);

        Assert.False(asking.ConnectionClosed.IsCancellationRequested);
        Assert.False(answering.ConnectionClosed.IsCancellationRequested);
        await asking.Transport.Output.WriteAsync(new[] { Entries }, Stop);
        Assert.Equal(new[] { Entries }, (await next).Buffer.ToArray());
    }

    [Fact]
    public async Task A_member_without_data_that_asks_whether_the_hub_is_new_is_told_of_once_and_hears_the_end()
    {
        _listener = await _network.BindAsync(_endpoint, Stop);
        for (var i = 0; i < 3; i++)
        {
            using var client = new TcpClient();
            await client.ConnectAsync(_endpoint, Stop);
            await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes("QSFORM1\n\u0001\u0005hub-2\u0009" + new string('r', 24)), Stop);
            await using var answering = (await _listener.AcceptAsync(Stop))!;
            Assert.True((await answering.Transport.Input.ReadAsync(Stop)).IsCompleted);
            await answering.DisposeAsync();
            Assert.Equal(0, await client.GetStream().ReadAsync(new byte[1], Stop));
        }

        Assert.Equal(["Information: hub-2 has no data and asks whether the hub is new; it is not"], _logger.Lines);
    }

    private async Task<(ConnectionContext Asking, ConnectionContext Answering)> ConnectAsync()
    {
        _listener = await _network.BindAsync(_endpoint, Stop);
        var asking = await _network.ConnectAsync(_endpoint, Stop);
        return (asking, (await _listener.AcceptAsync(Stop))!);
    }

    private async Task<TimeSpan> GivenUpAfterAsync(ConnectionContext connection, double stepSeconds = 0.01)
    {
        // Slower than real time leaves the kernel, whose news of what has arrived counts, and threads that this machine holds up.
        var begun = _time.GetTimestamp();
        await Eventually.TrueAsync(
            () =>
            {
                _time.Advance(TimeSpan.FromSeconds(stepSeconds));
                return connection.ConnectionClosed.IsCancellationRequested;
            },
            "the end of the connection", Stop);
        return _time.GetElapsedTime(begun);
    }

    public async ValueTask DisposeAsync()
    {
        if (_listener?.DisposeAsync().AsTask() is { } disposing)
        {
            // It waits shortly for what is being answered.
            _time.Advance(TimeSpan.FromSeconds(1));
            await disposing;
        }
    }
}
