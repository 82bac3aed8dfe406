using System.Buffers;
using System.Buffers.Binary;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>Exchanges the messages of a <see cref="Formation"/> at the members' Raft endpoints, before Raft listens there.</summary>
internal sealed partial class FormationPort(Formation formation, RaftNodeOptions options, TimeProvider time, ILogger logger) : IAsyncDisposable
{
    private const byte Empty = 1;
    private const int MaxBytes = 128;
    private const int RunBytes = 16;

    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(1);

    private TcpListener? _listener;
    private CancellationTokenSource? _listening;
    private Task _answering = Task.CompletedTask;

    private static ReadOnlySpan<byte> Magic => "QSFORM1\n"u8;

    /// <summary>Asks each missing member once. From the first call until <see cref="DisposeAsync"/> this node answers the others.</summary>
    public Task AskAsync(CancellationToken cancellation)
    {
        if (_listener is null)
        {
            var endpoint = options.ListenAt(options.Members.First(member => member.Node == options.Self));
            (_listener, _listening) = (new(endpoint), new());
            RaftNetwork.AcceptBoth(_listener.Server, endpoint);

            // An orderly end without an answer means that the hub exists. So each accepted connection inherits a reset as its end,
            // whether a limit runs out, the port closes or the process is killed. The asker then asks again.
            _listener.Server.LingerState = new(enable: true, seconds: 0);
            _listener.Start();
            _answering = AnswerAsync(_listener, _listening.Token);
        }

        return Task.WhenAll(formation.Missing.Select(member => AskAsync(member, cancellation)));
    }

    /// <summary>Asks one member. One that does not answer is asked again later.</summary>
    private async Task AskAsync(HubMember member, CancellationToken cancellation)
    {
        try
        {
            await AskAsync(member, options.Transport, cancellation).ConfigureAwait(false);
        }
        catch (NoTlsException)
        {
            await (options.Transport!.AllowsPlain ? AskAsync(member, transport: null, cancellation) : Task.CompletedTask).ConfigureAwait(false);
        }
    }

    private async Task AskAsync(HubMember member, PeerTransport? transport, CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(AskTimeout, time);
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation, limit.Token);
        EmptyMember? answered;
        try
        {
            using var client = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            await client.ConnectAsync(await options.Lookup.FindAsync(member.Address, bound.Token).ConfigureAwait(false), member.Endpoint.Port, bound.Token).ConfigureAwait(false);
            var stream = await PeerStream.ConnectAsync(client, transport, RaftNetwork.JudgeMember, bound.Token).ConfigureAwait(false);
            await using var closing = stream.ConfigureAwait(false);
            await stream.WriteAsync(Message(), bound.Token).ConfigureAwait(false);
            answered = await ReadAsync(stream, bound.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is SocketException or IOException and not NoTlsException or OperationCanceledException)
        {
            // It does not run, or is starting Raft.
            formation.OnUnanswered(member.Node);
            return;
        }

        if (answered is { } empty && empty.Node == member.Node)
        {
            formation.OnEmpty(empty);
        }
        else if (answered is { } other)
        {
            formation.OnUnanswered(member.Node, instead: other.Node);
        }
        else
        {
            formation.OnFormed(member);
        }
    }

    private async Task AnswerAsync(TcpListener listener, CancellationToken cancellation)
    {
        try
        {
            while (true)
            {
                // Not a TcpClient, whose disposal always ends the connection in order.
                using var client = await listener.AcceptSocketAsync(cancellation).ConfigureAwait(false);
                using var limit = new CancellationTokenSource(AskTimeout, time);
                using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation, limit.Token);
                try
                {
                    var stream = await PeerStream.AcceptAsync(client, options.Transport, RaftNetwork.JudgeMember, LogRefused, bound.Token)
                        .ConfigureAwait(false);
                    if (stream is null)
                    {
                        continue;
                    }

                    await using var closing = stream.ConfigureAwait(false);
                    if (await ReadAsync(stream, bound.Token).ConfigureAwait(false) is { } asker)
                    {
                        formation.OnAsked(asker);
                        await stream.WriteAsync(Message(), bound.Token).ConfigureAwait(false);

                        // Not before: this member goes on to Raft when it knows all, and the asker would take it for one of an
                        // existing hub.
                        formation.OnEmpty(asker);

                        // A reset could drop the answer.
                        client.LingerState = new(enable: false, seconds: 0);
                    }
                }
                catch (Exception e) when (e is SocketException or IOException || (e is OperationCanceledException && !cancellation.IsCancellationRequested))
                {
                    // The asker is gone, or is none.
                }
            }
        }
        catch (Exception e) when (e is OperationCanceledException or SocketException or ObjectDisposedException)
        {
            // All is known, or the process stops.
        }
    }

    /// <summary>Once Raft runs: the answer to a member that asks whether the hub is new. Empty for no.</summary>
    /// <param name="isBlank">As for <see cref="Formation.AnswersAsFormed"/>.</param>
    public ReadOnlyMemory<byte> AnswerAsFormed(ReadOnlyMemory<byte> question, bool isBlank) =>
        TryParse(question.Span, out var member) == OperationStatus.Done && member is { } asker && formation.AnswersAsFormed(asker, isBlank) ? Message() : default;

    private byte[] Message()
    {
        Span<byte> run = stackalloc byte[RunBytes];
        var writer = new ByteWriter(MaxBytes);
        writer.WriteRaw(Magic);
        writer.WriteByte(Empty);
        writer.WriteBytes(Encoding.ASCII.GetBytes(formation.Self.Node.Value));
        writer.WriteByte((byte)formation.Self.Level);
        BinaryPrimitives.WriteUInt128LittleEndian(run, formation.Self.Run);
        writer.WriteRaw(run);
        Span<byte> hash = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(hash, formation.Self.ListHash);
        writer.WriteRaw(hash);
        return writer.ToArray();
    }

    /// <summary>What the other side says of itself, where it says that it is empty; null where it speaks something else.</summary>
    private static async Task<EmptyMember?> ReadAsync(Stream stream, CancellationToken cancellation)
    {
        var buffer = new byte[MaxBytes];
        for (var length = 0; length < buffer.Length;)
        {
            var read = await stream.ReadAsync(buffer.AsMemory(length), cancellation).ConfigureAwait(false);
            length += read;
            switch (TryParse(buffer.AsSpan(0, length), out var member))
            {
                case OperationStatus.Done:
                    return member;
                case OperationStatus.InvalidData:
                    return null;
            }

            if (read == 0)
            {
                return null;
            }
        }

        return null;
    }

    /// <summary>Whether the first bytes of a connection are what a member without data asks.</summary>
    /// <param name="asker">Null until the whole question has arrived.</param>
    public static bool IsQuestion(ReadOnlySpan<byte> first, out NodeId? asker)
    {
        var status = TryParse(first, out var member);
        asker = member?.Node;
        return status != OperationStatus.InvalidData;
    }

    private static OperationStatus TryParse(ReadOnlySpan<byte> received, out EmptyMember? member)
    {
        member = null;
        var magic = Math.Min(received.Length, Magic.Length);
        if (!received[..magic].SequenceEqual(Magic[..magic]) || received.StartsWith(MemberCard.Question))
        {
            return OperationStatus.InvalidData;
        }

        var end = Magic.Length + 2;
        if (received.Length < end || received.Length < (end += received[Magic.Length + 1]))
        {
            return OperationStatus.NeedMoreData;
        }

        if (received[Magic.Length] != Empty || !NodeId.TryParse(Encoding.ASCII.GetString(received[(Magic.Length + 2)..end]), out var node))
        {
            return OperationStatus.InvalidData;
        }

        var rest = received[end..];
        if (rest.Length < 1 + RunBytes + sizeof(ulong))
        {
            return OperationStatus.NeedMoreData;
        }

        member = new(
            node, rest[0], BinaryPrimitives.ReadUInt128LittleEndian(rest[1..]),
            BinaryPrimitives.ReadUInt64LittleEndian(rest[(1 + RunBytes)..]));
        return OperationStatus.Done;
    }

    /// <summary>Frees the port for Raft.</summary>
    public async ValueTask DisposeAsync()
    {
        // Order matters: the task that answers has ended before its listener is closed.
        await (_listening?.CancelAsync() ?? Task.CompletedTask).ConfigureAwait(false);
        await _answering.ConfigureAwait(false);
        _listener?.Dispose();
        _listening?.Dispose();
        (_listener, _listening) = (null, null);
    }

    [LoggerMessage(4, LogLevel.Warning, "Refused another node while waiting for the initial hub members: {Why}. If this repeats, check what runs at that address")]
    private partial void LogRefused(string why);
}
