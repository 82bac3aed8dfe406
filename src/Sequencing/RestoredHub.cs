using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>A hub that begins with the data of one node, which was restored from a backup.</summary>
internal static class RestoredHub
{
    /// <summary>
    /// Makes this node the hub's only member. The others of the configuration join by themselves when they are started with nothing. Durable on return.
    /// </summary>
    /// <param name="directory">The Raft directory of the node, which has not taken part in any hub.</param>
    public static void Form(string directory, NodeId self, IReadOnlyList<HubMember> members) => new MemberStorage(directory, self, members).FormAlone();
}
