using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.IO.Pipelines;
using System.Net;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Quicksilver.Core;

namespace Quicksilver.Sequencing;

/// <summary>Reads the requests of other members, and has <see cref="HubCluster"/> answer them.</summary>
/// <param name="cluster">Null for a member that takes no part in Raft. It answers only with its card, and listens for moves.</param>
/// <param name="onLeaderClosed">Is called when a connection ends over which a leader was replicating.</param>
internal sealed partial class RaftServer(
    HubCluster? cluster, RaftNetwork network, Action<ClusterMemberId> onLeaderClosed, Func<MovesRequest, bool> onMoves, ILogger logger)
    : IAsyncDisposable
{
    private const int ScratchBytes = 128;

    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentDictionary<Task, bool> _serving = new();
    private Task _accepting = Task.CompletedTask;

    /// <summary>Throws if the port is in use.</summary>
    public async Task StartAsync(IPEndPoint endpoint, CancellationToken cancellation) =>
        _accepting = AcceptAsync(await network.BindAsync(endpoint, cancellation).ConfigureAwait(false));

    private async Task AcceptAsync(IConnectionListener listener)
    {
        try
        {
            while (await listener.AcceptAsync(_stop.Token).ConfigureAwait(false) is { } connection)
            {
                var serving = ServeAsync(connection);
                _serving[serving] = true;
                _ = serving.ContinueWith(ended => _serving.TryRemove(ended, out _), TaskScheduler.Default);
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // Stopped.
        }
        finally
        {
            await listener.UnbindAsync(CancellationToken.None).ConfigureAwait(false);
            await listener.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async Task ServeAsync(ConnectionContext connection)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var scratch = new byte[ScratchBytes];
        ClusterMemberId? leader = null;
        using var end = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, connection.ConnectionClosed);
        try
        {
            while (true)
            {
                await connection.Transport.Input.FillAsync(scratch.AsMemory(0, 1), end.Token).ConfigureAwait(false);
                end.CancelAfter(RaftNetwork.RequestLimit);
                leader = await AnswerAsync((RaftRequestKind)scratch[0], connection.Transport, scratch, end.Token).ConfigureAwait(false) ?? leader;
                await connection.Transport.Output.FlushAsync(end.Token).ConfigureAwait(false);
                end.CancelAfter(Timeout.InfiniteTimeSpan);
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The connection was closed, or this member stops.
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            LogRequestFailed(connection.RemoteEndPoint, e.Message);
        }

        await connection.DisposeAsync().ConfigureAwait(false);
        if (leader is { } id && !_stop.IsCancellationRequested)
        {
            onLeaderClosed(id);
        }
    }

    /// <summary>Returns the sender of an accepted AppendEntries; null for other requests.</summary>
    private async ValueTask<ClusterMemberId?> AnswerAsync(RaftRequestKind kind, IDuplexPipe pipe, Memory<byte> scratch, CancellationToken cancellation)
    {
        var (input, output) = (pipe.Input, pipe.Output);
        if (kind == RaftRequestKind.Moves)
        {
            output.WriteByte(onMoves(await MovesRequest.ReadAsync(input, cancellation).ConfigureAwait(false)) ? (byte)1 : (byte)0);
            return null;
        }

        if (cluster is null)
        {
            throw new IOException("This member takes no part in Raft.");
        }

        switch (kind)
        {
            case RaftRequestKind.AppendEntries:
                await input.FillAsync(scratch[..AppendHeader.Bytes], cancellation).ConfigureAwait(false);
                var header = AppendHeader.Read(scratch.Span);
                var entries = new IncomingEntries(input, header, scratch, cancellation);
                var appended = await cluster.OnAppendAsync(header, entries, cancellation).ConfigureAwait(false);
                await entries.SkipRestAsync().ConfigureAwait(false);
                AppendRequest.WriteAnswer(output, appended);
                return appended.Value.Result == HeartbeatResult.Rejected ? null : header.Leader;

            case RaftRequestKind.Vote or RaftRequestKind.PreVote:
                await input.FillAsync(scratch[..VoteRequest.Bytes], cancellation).ConfigureAwait(false);
                var vote = await cluster.OnVoteAsync(VoteRequest.Read(kind == RaftRequestKind.PreVote, scratch.Span), cancellation).ConfigureAwait(false);
                output.WriteResult(vote.Term, vote.Value);
                return null;

            case RaftRequestKind.InstallSnapshot:
                var installed = await cluster.OnFloorAsync(await ReadFloorAsync(input, scratch, cancellation).ConfigureAwait(false), cancellation).ConfigureAwait(false);
                output.WriteResult(installed.Term, (byte)installed.Value);
                return null;

            case RaftRequestKind.Synchronize:
                await input.FillAsync(scratch[..SynchronizeRequest.Bytes], cancellation).ConfigureAwait(false);
                var known = BinaryPrimitives.ReadInt64LittleEndian(scratch.Span);
                SynchronizeRequest.WriteAnswer(output, await cluster.OnSynchronizeAsync(known, cancellation).ConfigureAwait(false));
                return null;

            case RaftRequestKind.Committed:
                await input.FillAsync(scratch[..CommittedRequest.Bytes], cancellation).ConfigureAwait(false);
                output.WriteByte(cluster.OnCommitted(CommittedRequest.Read(scratch.Span).Entry) ? (byte)1 : (byte)0);
                return null;

            case RaftRequestKind.CommitNotice:
                await input.FillAsync(scratch[..CommittedRequest.Bytes], cancellation).ConfigureAwait(false);
                cluster.OnCommitted(CommittedRequest.Read(scratch.Span).Entry);
                return null;

            default:
                throw new MalformedDataException($"{(byte)kind} is not a kind of Raft request.");
        }
    }

    private static async Task<FloorRequest> ReadFloorAsync(PipeReader input, Memory<byte> scratch, CancellationToken cancellation)
    {
        var start = new byte[FloorRequest.Bytes];
        await input.FillAsync(start, cancellation).ConfigureAwait(false);
        var members = await input.ReadFramesAsync(-1, MembershipText.MaxBytes, scratch, cancellation).ConfigureAwait(false);
        await input.ReadFramesAsync(0, 0, scratch, cancellation).ConfigureAwait(false);
        return FloorRequest.Read(start, members.Span);
    }

    /// <summary>Waits for the requests in progress: the log is closed next.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(_serving.Keys).ConfigureAwait(false);
        _stop.Dispose();
    }

    [LoggerMessage(20, LogLevel.Warning, "A request from {Address} to the Raft port failed: {Why}. If this repeats, check what runs at that address")]
    private partial void LogRequestFailed(EndPoint? address, string why);
}
