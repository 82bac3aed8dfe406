using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Lets the test of an application wait until a reader has what its node has. It does not wait for a rollout, even if the node's latest
/// revision is a staged write. It polls, so that the reader's changes need not signal it. Safe for concurrent use.
/// </summary>
/// <param name="subject">Starts a sentence about the reader.</param>
internal sealed class CatchUp(Follower follower, string subject)
{
    private static readonly TimeSpan s_pollPeriod = TimeSpan.FromMilliseconds(20);

    /// <summary>Returns at once if the follower has ended.</summary>
    /// <param name="revision">The state must also be at least this new.</param>
    public async Task WaitAsync(long revision, TimeSpan timeout, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(timeout);
        try
        {
            await PollAsync(new(revision), limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            var goal = revision > 0 ? $"revision {revision}" : "its node";
            throw new TimeoutException($"{subject} has not caught up with {goal} within {timeout.TotalSeconds} s. {follower.Problem}".TrimEnd());
        }
    }

    private async Task PollAsync(Revision revision, CancellationToken limit)
    {
        WatchCursor? goal = null;
        WatchCursor outdated = default;
        bool Suffices(WatchCursor cursor) =>
            goal is { } node && cursor.Keyspace == node.Keyspace && cursor.Position.Covers(node.Position) && cursor.Position.Revision >= revision;

        while (!follower.HasEnded)
        {
            var (served, requests) = (follower.Published, follower.Requests);

            // A node that lacks the revision may still get the keyspace with it.
            var hasRevision = (requests.Client.Session?.Position.Revision ?? Revision.None) >= revision;
            try
            {
                if (goal?.Keyspace != served.Keyspace || goal?.Position.History != served.Position.History)
                {
                    goal = (await requests.BeginAsync(limit).ConfigureAwait(false)).Head;
                }

                if (Suffices(served))
                {
                    return;
                }

                // A follower hears only after seconds of revisions that do not change its keys.
                if (served != outdated
                    && await requests.AskAsync(served.Keyspace, served.Cluster, served.Position, TimeSpan.Zero, limit).ConfigureAwait(false) is var next)
                {
                    if (next is { Status: ReadStatus.Ok, Changes.Length: 0 } && Suffices(served with { Position = next.To }))
                    {
                        return;
                    }

                    outdated = next.Changes.Length > 0 ? served : outdated;
                }
            }
            catch (QuicksilverException e) when (hasRevision && (follower.Substitute is null || requests.Keyspace.Name.Value == follower.Substitute)
                && e.Code is QuicksilverErrorCode.KeyspaceNotFound or QuicksilverErrorCode.KeyspaceNotHeld or QuicksilverErrorCode.AccessDenied)
            {
                // The node has nothing for this reader.
                return;
            }
            catch (Exception e) when (e is QuicksilverException or ObjectDisposedException)
            {
                // The follower meets the same failure, and its problem says so.
            }

            // The application's clock may be a fake that stands still.
            await Task.Delay(s_pollPeriod, TimeProvider.System, limit).ConfigureAwait(false);
        }
    }
}
