using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Runs around each transaction of an undo, to log it or to report progress. It calls <paramref name="commit"/> once.</summary>
internal delegate ValueTask<CommitResult> UndoCommit(IReadOnlyList<Mutation> mutations, Func<ValueTask<CommitResult>> commit);
