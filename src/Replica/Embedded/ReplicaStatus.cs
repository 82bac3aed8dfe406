using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>How far an embedded replica is, and what it does.</summary>
/// <param name="Position">The newest revision that the replica has applied.</param>
/// <param name="LagRevisions">How many revisions it lacks of those that its upstream has. Null if that is not known.</param>
/// <param name="Lag">How long ago it was last known to have all of them. Null if that is not known.</param>
/// <param name="State">What it does, for people.</param>
/// <param name="Condition">What it does, for programs.</param>
public sealed record ReplicaStatus(LogPosition Position, long? LagRevisions, TimeSpan? Lag, string State, NodeCondition Condition);
