using System.Net;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>What a Raft member needs to start.</summary>
internal sealed record RaftNodeOptions
{
    public required NodeId Self { get; init; }

    /// <summary>
    /// All members a new hub is formed of, this one included: one, three or five. Afterwards only names for endpoints; who votes is what
    /// Raft agreed on (<see cref="MemberStorage"/>).
    /// </summary>
    public required IReadOnlyList<HubMember> Members { get; init; }

    /// <summary>Where this member listens, as the hub knows it. By default at its endpoint.</summary>
    internal Func<HubMember, IPEndPoint> ListenAt { get; init; } = static self => self.Endpoint;

    /// <summary>Whether this machine has the address of a member, and the port is free.</summary>
    internal Func<HubMember, bool> CanListenAt { get; init; } = static _ => true;

    /// <summary>This member's own entry in <see cref="Members"/>.</summary>
    internal HubMember Configured => Members.First(member => member.Node == Self);

    /// <summary>While it is the only member, it listens where <see cref="Members"/> says, and not where it was formed.</summary>
    internal bool MayMove { get; init; }

    /// <summary>Is told what a member does, or waits for, until it takes part: for people.</summary>
    internal Action<string> Report { get; init; } = static _ => { };

    /// <summary>Finds the addresses of a member that has a name.</summary>
    internal HostLookup Lookup { get; init; } = Dns.GetHostAddressesAsync;

    /// <summary>For a test: the disk of the log, before the real one.</summary>
    internal Func<IRaftLogStore, IRaftLogStore> Disk { get; init; } = static disk => disk;

    /// <summary>As <see cref="RaftNetwork.Link"/>.</summary>
    internal Func<EndPoint, Stream, Stream> Link { get; init; } = static (_, stream) => stream;

    /// <summary>As <see cref="RaftNetwork.AnswerNewcomer"/>. The second argument is true if this member has never taken part in a term.</summary>
    internal Func<ReadOnlyMemory<byte>, bool, ReadOnlyMemory<byte>> AnswerNewcomer { get; init; } = static (_, _) => default;

    /// <summary>At which the other members reach this member's gateway, for its <see cref="MemberCard"/>; null if it has none.</summary>
    internal string? Gateway { get; init; }

    /// <summary>See <see cref="SetupAdvice"/>.</summary>
    internal string? Setup { get; init; }

    /// <summary>Is called when no member has data. It throws if the node must not form a new hub.</summary>
    internal Action? BeforeForming { get; init; }

    /// <summary>For its <see cref="MemberCard"/>.</summary>
    internal Func<LogTime> SkewedUntil { get; init; } = static () => LogTime.None;

    /// <summary>Directory of the Raft log. No other process may use it: the owner holds <see cref="DataDirectory"/>.</summary>
    public required string LogDirectory { get; init; }

    /// <summary>
    /// A follower that hears nothing for between this and twice this starts an election. Default 500 ms: a disk that stalls for
    /// longer costs the leadership. Also decides the heartbeat (0.3 of it), and how long a request between members may stand still.
    /// </summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Members show certificates to each other; null for a hub without.</summary>
    internal PeerTransport? Transport { get; init; }

    /// <summary>Size of one file of a log that is moved out of files: bytes, a power of two. Default 16 MiB, as of all nodes.</summary>
    public int ChunkBytes { get; init; } = 16 << 20;
}
