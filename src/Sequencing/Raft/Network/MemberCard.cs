using System.Net.Sockets;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// What a hub member says of itself when another one asks at its Raft port (docs/internals/log-format.md). With it, <c>Hub:Members</c> is enough for members to find
/// each other's gateways, and to learn that the hub was restored.
/// </summary>
/// <param name="Cluster">Of the member's data; none until the hub is formed.</param>
/// <param name="History">Of the member's data.</param>
/// <param name="Gateway">At which the other members reach it: <c>host:port</c>.</param>
internal sealed record MemberCard(NodeId Node, ClusterUuid Cluster, HistoryId History, string Gateway)
{
    private const int MaxTextBytes = 300;

    /// <summary>The member's own wall clock when it answered.</summary>
    public LogTime WallClock { get; init; }

    /// <summary>As <see cref="HubLogClock.SkewedUntil"/>.</summary>
    public LogTime SkewedUntil { get; init; }

    /// <summary>Histories of restores that an operator has declared mistakes.</summary>
    public IReadOnlyList<HistoryId> Dismissed { get; init; } = [];

    /// <summary>The member's own entry in its <c>Hub:Members</c>; null if the card has no valid one.</summary>
    public HubMember? Configured { get; init; }

    private static ReadOnlySpan<byte> Magic => "QSCARD1\n"u8;

    /// <summary>It begins like the question of <see cref="FormationPort"/>. A member that still forms the hub does not answer.</summary>
    public static ReadOnlySpan<byte> Question => "QSFORM1\n\u0002"u8;

    /// <summary>The card of this member; null if it has no gateway.</summary>
    public static MemberCard? Of(RaftNodeOptions options, NodeStore store, TimeProvider time)
    {
        var own = store.Progress;
        return options.Gateway is not { } gateway ? null : new(options.Self, own.Cluster, own.Position.History, gateway)
        {
            WallClock = new(Math.Max(0, time.GetUtcNow().ToUnixTimeMilliseconds())), SkewedUntil = options.SkewedUntil(),
            Dismissed = store.Fence.Dismissed, Configured = options.Configured,
        };
    }

    public byte[] Encode()
    {
        var body = new ByteWriter();
        Cluster.Write(body.Reserve(ClusterUuid.SizeBytes));
        History.Write(body.Reserve(HistoryId.SizeBytes));
        body.WriteBytes(Encoding.ASCII.GetBytes(Node.Value));
        body.WriteBytes(Encoding.ASCII.GetBytes(Gateway));
        body.WriteVarint(WallClock.Value);
        body.WriteVarint(SkewedUntil.Value);
        body.WriteVarint(Dismissed.Count);
        foreach (var history in Dismissed)
        {
            history.Write(body.Reserve(HistoryId.SizeBytes));
        }

        body.WriteBytes(Encoding.ASCII.GetBytes(Configured?.EndpointText ?? ""));
        return [.. Magic, (byte)(body.Length >> 8), (byte)body.Length, .. body.WrittenSpan];
    }

    /// <summary>The card of a member; null if it does not answer, or takes no part in Raft yet.</summary>
    /// <param name="limit">Ends the wait for an answer.</param>
    public static async Task<MemberCard?> AskAsync(HubMember member, PeerTransport? transport, CancellationToken limit)
    {
        try
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(member.Address, limit).AsTask().WaitAsync(limit).ConfigureAwait(false);
            var stream = await PeerStream.ConnectAsync(socket, transport, RaftNetwork.JudgeMember, limit).ConfigureAwait(false);
            await using var closing = stream.ConfigureAwait(false);
            await stream.WriteAsync(Question.ToArray(), limit).ConfigureAwait(false);
            var head = new byte[Magic.Length + 2];
            await stream.ReadExactlyAsync(head, limit).ConfigureAwait(false);
            if (!head.AsSpan().StartsWith(Magic))
            {
                return null;
            }

            var body = new byte[(head[^2] << 8) | head[^1]];
            await stream.ReadExactlyAsync(body, limit).ConfigureAwait(false);
            return Decode(body) is { } card && card.Node == member.Node ? card : null;
        }
        catch (NoTlsException) when (transport is { AllowsPlain: true })
        {
            return await AskAsync(member, transport: null, limit).ConfigureAwait(false);
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException or MalformedDataException)
        {
            return null;
        }
    }

    /// <summary>Later versions may add fields at the end.</summary>
    private static MemberCard? Decode(ReadOnlySpan<byte> body)
    {
        var reader = new ByteReader(body);
        var cluster = ClusterUuid.Read(reader.Take(ClusterUuid.SizeBytes));
        var history = HistoryId.Read(reader.Take(HistoryId.SizeBytes));
        var name = Encoding.ASCII.GetString(reader.ReadBytes(MaxTextBytes, "the length of the name"));
        var gateway = Encoding.ASCII.GetString(reader.ReadBytes(MaxTextBytes, "the length of the gateway"));
        var (wall, skewedUntil) = (ReadTime(ref reader), ReadTime(ref reader));
        var dismissed = new List<HistoryId>();
        for (var left = reader.ReadCount(ushort.MaxValue, "the number of dismissed restores"); left > 0; left--)
        {
            dismissed.Add(HistoryId.Read(reader.Take(HistoryId.SizeBytes)));
        }

        var endpoint = Encoding.ASCII.GetString(reader.ReadBytes(MaxTextBytes, "the length of the endpoint"));
        return !NodeId.TryParse(name, out var node) ? null : new(node, cluster, history, gateway)
        {
            WallClock = wall, SkewedUntil = skewedUntil, Dismissed = [.. dismissed],
            Configured = HubMember.TryCreate(node, endpoint, out var configured) ? configured : null,
        };
    }

    private static LogTime ReadTime(ref ByteReader reader)
    {
        var milliseconds = reader.ReadVarint();
        return milliseconds <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds() ? new(milliseconds) : throw reader.Malformed("a time is too large");
    }
}
