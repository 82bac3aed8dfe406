using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>What a hub member's engine reports. A record of its own, so that a replica needs nothing of Raft.</summary>
/// <param name="QueuedCommands">Commands that wait for their Raft entry.</param>
/// <param name="Members">Voting members.</param>
/// <param name="SupportedFeatureLevel">Highest feature level that this build can apply.</param>
/// <param name="HasCaughtUp">True once the member has had, since its start, all that was committed.</param>
/// <param name="IsCopying">True while the member copies the state of another.</param>
internal sealed record HubState(
    RaftRole Role, Term Term, int QueuedCommands, string[] Members, int SupportedFeatureLevel = 1, bool HasCaughtUp = true, bool IsCopying = false);
