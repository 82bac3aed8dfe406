using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Connections;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>Sends requests to one member, one at a time, over a connection that is opened again after each failure. Safe for concurrent use.</summary>
internal sealed class RaftChannel(HubMember member, RaftNetwork network) : IDisposable
{
    private const int MaxAnswerBytes = 17;

    [SuppressMessage("Usage", "CA2213:Disposable fields should be disposed", Justification = "Requests may still wait for it, and it has no handle.")]
    private readonly SemaphoreSlim _turn = new(1);
    private readonly byte[] _answer = new byte[MaxAnswerBytes];
    private ConnectionContext? _connection;
    private volatile bool _isDisposed;

    /// <summary>Throws if the member cannot be reached or the request stalls. The member may have executed the request then.</summary>
    public async Task<TAnswer> AskAsync<TAnswer>(IRaftRequest<TAnswer> request, CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            var connection = Volatile.Read(ref _connection) ?? await ConnectAsync(cancellation).ConfigureAwait(false);
            request.Write(connection.Transport.Output);
            await connection.Transport.Output.FlushAsync(cancellation).ConfigureAwait(false);
            await connection.Transport.Input.FillAsync(_answer.AsMemory(0, request.AnswerBytes), cancellation).ConfigureAwait(false);
            return request.ReadAnswer(_answer);
        }
        catch
        {
            Close();
            throw;
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Sends a <see cref="CommitNotice"/> if there is a connection. Throws nothing: the next request tells the same.</summary>
    public async Task NotifyAsync(RaftFloor committed)
    {
        await _turn.WaitAsync().ConfigureAwait(false);
        try
        {
            if (Volatile.Read(ref _connection) is { } connection)
            {
                CommitNotice.Write(connection.Transport.Output, committed);
                await connection.Transport.Output.FlushAsync().ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            Close();
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task<ConnectionContext> ConnectAsync(CancellationToken cancellation)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        var located = network.AddressOf(member);
        ConnectionContext connection;
        try
        {
            connection = await network.ConnectAsync(located.Address, cancellation).ConfigureAwait(false);
            network.Unreached.OnConnected(member.Node);
        }
        catch (Exception e)
        {
            // Also if the caller has cancelled: an election ends before an attempt at a filtered port does.
            network.Unreached.OnFailed(located, e);
            throw;
        }

        // Stored before the check: either Dispose closes it, or the caller does.
        Interlocked.Exchange(ref _connection, connection);
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        return connection;
    }

    /// <summary>Resets the connection. The request in flight fails, and the next one connects again.</summary>
    public void Close() => Interlocked.Exchange(ref _connection, null)?.Abort();

    public void Dispose()
    {
        _isDisposed = true;
        Close();
    }
}
