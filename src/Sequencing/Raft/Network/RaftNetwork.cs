using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// The connections between members. The library's own transport has one time-out
/// for votes and entries alike, and so either a hanging leader holds up the election of the next one, or a large entry never arrives
/// over a long way.
/// </summary>
internal sealed partial class RaftNetwork(TimeSpan electionTimeout, PeerTransport? transport, TimeProvider time, ILogger logger) : IConnectionFactory, IConnectionListenerFactory
{
    /// <summary>Limit for receiving any request: only what moves all the time gets there.</summary>
    public static readonly TimeSpan RequestLimit = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan EndLimit = TimeSpan.FromMilliseconds(200);

    private readonly TimeProvider _time = time;
    private readonly ILogger _logger = logger;

    private PeerTransport? Transport => transport;
    private readonly RaftPatience _patience = new(electionTimeout);
    private readonly ConcurrentDictionary<RaftConnection, bool> _asking = new();

    // By address, not by endpoint: a member that has only been asked by another one knows so how far it is.
    private readonly ConcurrentDictionary<IPAddress, TimeSpan> _roundTrips = new();
    private readonly OncePerMinute _refusals = new(time);

    public UnreachedMembers Unreached { get; } = new(time, logger);

    /// <summary>As <see cref="RaftNodeOptions.Lookup"/>.</summary>
    public HostLookup Lookup { get; init; } = Dns.GetHostAddressesAsync;

    /// <summary>For a test: the network in front of each connection that this member opens.</summary>
    public Func<EndPoint, Stream, Stream> Link { get; init; } = static (_, stream) => stream;

    /// <inheritdoc cref="MemberAddresses.Of"/>
    public Func<HubMember, HubMember> AddressOf { get; set; } = static member => member;

    /// <summary>Of this member's data.</summary>
    public Func<HistoryId> History { get; init; } = static () => default;

    /// <summary>What a member without data hears that asks whether the hub is new: see <see cref="Formation.AnswersAsFormed"/>.</summary>
    public Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> AnswerNewcomer { get; init; } = static _ => default;

    /// <summary>What this member says of itself to another one that asks; null for nothing.</summary>
    public Func<MemberCard?> Card { get; init; } = static () => null;

    /// <summary>To the nearest of those that this member asks; zero where there is none.</summary>
    public TimeSpan RoundTrip => _asking.IsEmpty ? TimeSpan.Zero : _asking.Min(connection => connection.Key.RoundTrip);

    /// <summary>The network of a member outside of a <see cref="RaftSession"/>.</summary>
    public static RaftNetwork ForRequests(RaftNodeOptions options, NodeStore store, TimeProvider time, ILogger logger) =>
        new(options.ElectionTimeout, options.Transport, time, logger)
        {
            Lookup = options.Lookup, Link = options.Link, History = () => store.Progress.Position.History,
            Card = () => MemberCard.Of(options, store, time),
        };

    /// <inheritdoc/>
    public async ValueTask<ConnectionContext> ConnectAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        try
        {
            return await ConnectAsync(endpoint, transport, cancellationToken).ConfigureAwait(false);
        }
        catch (NoTlsException) when (transport is { AllowsPlain: true })
        {
            return await ConnectAsync(endpoint, transport: null, cancellationToken).ConfigureAwait(false);
        }
    }

    private async ValueTask<ConnectionContext> ConnectAsync(EndPoint endpoint, PeerTransport? transport, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        using var limit = new CancellationTokenSource(_patience.Connect(roundTrip: null), _time);
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        var begun = _time.GetTimestamp();
        try
        {
            var addresses = await Lookup.FindAsync(endpoint, bound.Token).ConfigureAwait(false);
            if (addresses is [var only] && _roundTrips.TryGetValue(only, out var known))
            {
                limit.CancelAfter(_patience.Connect(known));
            }

            await socket.ConnectAsync(addresses, HostLookups.PortOf(endpoint), bound.Token).ConfigureAwait(false);

            // Not before: a socket with such options can try only one address.
            Prepare(socket);

            // What it takes to connect says how far the other one is, and not how long it needs to show who it is.
            limit.CancelAfter(_patience.Vote);
            var bytes = await PeerStream.ConnectAsync(socket, transport, JudgeMember, bound.Token).ConfigureAwait(false);
            if (RaftGreeting.Of(History()) is { Length: > 0 } greeting)
            {
                await bytes.WriteAsync(greeting, bound.Token).ConfigureAwait(false);
            }

            var connection = new RaftConnection(
                socket, Link(endpoint, bytes), _patience, Note(socket) ?? _time.GetElapsedTime(begun), _time, greeted: null, closed => _asking.TryRemove(closed, out _));
            _asking[connection] = true;
            return connection;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <inheritdoc/>
    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            AcceptBoth(socket, endpoint);
            socket.Bind(endpoint);
            socket.Listen();
            return new(new Listener(this, socket));
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Only nodes of the hub speak here.</summary>
    public static string? JudgeMember(PeerName peer) => peer.Region?.Value == "hub" ? null : $"{peer} is not a node of the hub";

    /// <summary>The wildcard of IPv6 is for all addresses, as at the other ports of a node. Before the socket is bound.</summary>
    public static void AcceptBoth(Socket socket, EndPoint endpoint)
    {
        if (endpoint is IPEndPoint { Address: var address } && address.Equals(IPAddress.IPv6Any))
        {
            socket.DualMode = true;
        }
    }

    private static void Prepare(Socket socket)
    {
        socket.NoDelay = true;

        // A connection is kept, also where nothing is said on it until the next election: one that a firewall forgot must be found out before.
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 15);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 5);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 3);
    }

    private TimeSpan? Note(Socket socket)
    {
        if (TcpPulse.Of(socket) is not { RoundTrip: var roundTrip } || roundTrip == TimeSpan.Zero || socket.RemoteEndPoint is not IPEndPoint { Address: var address })
        {
            return null;
        }

        _roundTrips[address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address] = roundTrip;
        return roundTrip;
    }

    /// <summary>
    /// A node without data asks the others whether they are new too (<see cref="Formation"/>). This one is not any more. If the hub was not formed with
    /// that node, it finds that out by the end of the connection. Any member may also ask for the <see cref="MemberCard"/>. Returns null for what is no question.
    /// </summary>
    private ReadOnlyMemory<byte>? Greet(ReadOnlyMemory<byte> first)
    {
        if (first.Span.SequenceEqual(MemberCard.Question))
        {
            return Card()?.Encode() ?? [];
        }

        if (!FormationPort.IsQuestion(first.Span, out var asker))
        {
            return null;
        }

        if (AnswerNewcomer(first) is { IsEmpty: false } answer)
        {
            return answer;
        }

        var name = asker?.Value ?? "A node";
        if (_refusals.IsNew(name))
        {
            LogAsked(name);
        }

        return ReadOnlyMemory<byte>.Empty;
    }

    private void OnRefused(EndPoint? from, string why)
    {
        if (_refusals.IsNew(why))
        {
            LogRefused((from as IPEndPoint)?.Address.ToString() ?? "another machine", why.TrimEnd('.'));
        }
    }

    [LoggerMessage(3, LogLevel.Error, "The Raft port cannot accept connections, trying again: {Why}. Check the limit of open files (LimitNOFILE)")]
    private partial void LogAcceptFailed(string why);

    [LoggerMessage(2, LogLevel.Warning, "Refused a connection to the Raft port from {Address}: {Why}. If this repeats, check what runs there, and that it has a hub certificate")]
    private partial void LogRefused(string address, string why);

    [LoggerMessage(1, LogLevel.Information, "{Node} has no data and asks whether the hub is new; it is not")]
    private partial void LogAsked(string node);

    private sealed class Listener : IConnectionListener
    {
        /// <summary>
        /// Connections that have not shown yet who they are. Beyond them the oldest ends, and not the newest: members are quick, and strangers must not keep
        /// them out.
        /// </summary>
        private const int MaxNameless = 64;

        private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(100);

        private readonly ConcurrentDictionary<RaftConnection, bool> _open = new();
        private readonly Channel<RaftConnection> _ready = Channel.CreateUnbounded<RaftConnection>(new() { SingleReader = true });
        private readonly CancellationTokenSource _stop = new();
        private readonly Lock _gate = new();
        private readonly LinkedList<Socket> _nameless = new();
        private readonly RaftNetwork _network;
        private readonly Socket _socket;
        private volatile bool _isClosed;

        public Listener(RaftNetwork network, Socket socket)
        {
            (_network, _socket) = (network, socket);
            _ = AcceptAllAsync();
        }

        public EndPoint EndPoint => _socket.LocalEndPoint!;

        /// <summary>The next connection whose other side has shown who it is. One that is slow to do so holds up no other.</summary>
        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) =>
            await _ready.Reader.ReadAsync(cancellationToken).ConfigureAwait(false);

        private async Task AcceptAllAsync()
        {
            while (true)
            {
                try
                {
                    _ = GreetAsync(await _socket.AcceptAsync(_stop.Token).ConfigureAwait(false));
                }
                catch (SocketException e) when (!_isClosed && !_stop.IsCancellationRequested)
                {
                    // Out of file descriptors, for example: it passes, and a member that takes no connections again would be lost to the hub.
                    _network.LogAcceptFailed(e.Message);
                    await Task.Delay(PauseAfterFailure, _network._time).ConfigureAwait(false);
                }
                catch (Exception e) when (e is OperationCanceledException or SocketException or ObjectDisposedException)
                {
                    _ready.Writer.TryComplete(e);
                    return;
                }
            }
        }

        private LinkedListNode<Socket> AddNameless(Socket accepted)
        {
            lock (_gate)
            {
                if (_nameless.Count >= MaxNameless)
                {
                    _nameless.First!.Value.Dispose();
                    _nameless.RemoveFirst();
                }

                return _nameless.AddLast(accepted);
            }
        }

        private void RemoveNameless(LinkedListNode<Socket> accepted)
        {
            lock (_gate)
            {
                if (accepted.List is not null)
                {
                    _nameless.Remove(accepted);
                }
            }
        }

        private async Task GreetAsync(Socket accepted)
        {
            var nameless = AddNameless(accepted);
            try
            {
                Prepare(accepted);
                using var limit = new CancellationTokenSource(PeerStream.HandshakeLimit, _network._time);
                using var bound = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, _stop.Token);
                var from = accepted.RemoteEndPoint;
                if (await PeerStream.AcceptAsync(accepted, _network.Transport, JudgeMember, why => _network.OnRefused(from, why), bound.Token).ConfigureAwait(false) is { } bytes
                    && await IsOfThisHubAsync(accepted, bytes, from, bound.Token).ConfigureAwait(false))
                {
                    var connection = new RaftConnection(
                        accepted, bytes, _network._patience, _network.Note(accepted) ?? TimeSpan.Zero, _network._time, _network.Greet, closed => _open.TryRemove(closed, out _));
                    _open[connection] = true;
                    if (!_ready.Writer.TryWrite(connection))
                    {
                        connection.Dispose();
                    }

                    return;
                }
            }
            catch (Exception e) when (e is SocketException or IOException or ObjectDisposedException or OperationCanceledException)
            {
                // Closed again, or silent, before it was looked at.
            }
            finally
            {
                RemoveNameless(nameless);
            }

            accepted.Dispose();
        }

        private async ValueTask<bool> IsOfThisHubAsync(Socket accepted, Stream bytes, EndPoint? from, CancellationToken cancellation)
        {
            if (RaftGreeting.Of(_network.History()) is not { Length: > 0 } greeting || await RaftGreeting.MissAsync(bytes, greeting, cancellation).ConfigureAwait(false) is not { } other)
            {
                return true;
            }

            if (_network.Greet(other) is not { } answer)
            {
                _network.OnRefused(from, "it is not of this hub, which was restored from a backup. If it is a member of the old hub, stop it and empty its data directory");
                return false;
            }

            await bytes.WriteAsync(answer, cancellation).ConfigureAwait(false);

            // To the end of the question: closed before, the connection would be reset, and the node would go on asking a member that it takes for one
            // that is not there yet.
            accepted.Shutdown(SocketShutdown.Send);
            var rest = new byte[greeting.Length];
            while (await bytes.ReadAsync(rest, cancellation).ConfigureAwait(false) > 0)
            {
            }

            return false;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
        {
            _isClosed = true;
            _socket.Dispose();
            return ValueTask.CompletedTask;
        }

        /// <summary>Waits for requests that are being answered: the log they go to is closed next.</summary>
        public ValueTask DisposeAsync()
        {
            _stop.Cancel();
            _socket.Dispose();
            return CloseAsync();
        }

        private async ValueTask CloseAsync()
        {
            while (_ready.Reader.TryRead(out var nobodys))
            {
                await nobodys.DisposeAsync().ConfigureAwait(false);
            }

            var open = _open.Keys.ToList();
            await Task.WhenAll(open.Select(connection => connection.Ended)).WaitAsync(EndLimit, _network._time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            open.ForEach(connection => connection.Dispose());
        }
    }
}
