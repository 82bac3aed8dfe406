using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>Who makes a call, judging by the certificate of its connection.</summary>
internal abstract record Caller
{
    /// <summary>A hub node, a node of this node's region, the application <c>admin</c>, or anybody in the mode <c>all</c>.</summary>
    public static Caller Unrestricted { get; } = new UnrestrictedCaller();
}

/// <inheritdoc cref="Caller.Unrestricted"/>
internal sealed record UnrestrictedCaller : Caller;

/// <summary>The owner of a certificate that has only the rights of its principal.</summary>
/// <param name="HasPrincipal">False if there is no principal of its name.</param>
/// <param name="Mode">Only <see cref="CertificateRights"/> reads this. A rule decides alike in the modes log and limited.</param>
internal sealed record LimitedCaller(PeerName Name, Principal Rights, bool HasPrincipal, CertificateMode Mode) : Caller;

/// <summary>A caller without the certificate that it needs, or one whose rights this new node has not heard yet.</summary>
/// <param name="Error">What the caller is told.</param>
internal sealed record UnknownCaller(QuicksilverException Error) : Caller;

/// <summary>What a rule knows about a call at the gateway, apart from its arguments and the rights of its caller.</summary>
internal readonly record struct GatewayCall(GatewayCaller Connection, PeerName Certificate, GrainId Target);
