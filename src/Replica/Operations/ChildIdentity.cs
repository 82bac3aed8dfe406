using Microsoft.Extensions.Logging;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>Whoever pulls from a secured node is who its certificate says: a session under another's name would end the other's.</summary>
internal sealed partial class ChildIdentity(PeerTransport transport, TimeProvider time, ILogger<ChildIdentity> logger)
{
    private readonly OncePerMinute _told = new(time);

    /// <summary>Whether somebody may pull under a name.</summary>
    public bool IsAdmitted(NodeId child, PeerProof? proof)
    {
        // Nodes without a certificate are still among the children while a cluster is being secured.
        if (transport.AllowsPlain || PeerProof.ProblemOf(proof, transport.Current, child, time.GetUtcNow()) is not { } why)
        {
            return true;
        }

        if (_told.IsNew($"{child} {why}"))
        {
            LogRefused(child, why);
        }

        return false;
    }

    [LoggerMessage(1, LogLevel.Warning, "Refused to replicate to '{Child}': {Why}. The name of a replica must be that of its certificate")]
    private partial void LogRefused(NodeId child, string why);
}
