using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Grains;

namespace Quicksilver.Hosting;

/// <summary>A replica knows only its own region and those below it, so it asks the hub for the others.</summary>
/// <param name="upstream">Returns null on a hub member, and on a replica that is disconnected.</param>
internal sealed class WholeRoster(NodeRoster roster, Func<LinkSession?> upstream, AdminTargets targets, TimeProvider time) : IWholeRoster
{
    /// <summary>A new link over a long distance needs more time than one attempt gives it.</summary>
    private const int MaxAttempts = 4;

    /// <summary>Shorter than the time for which a relaying node waits for this one.</summary>
    private static readonly TimeSpan s_limit = TimeSpan.FromSeconds(5);

    public async Task<IReadOnlyList<RosterEntry>> ListAsync()
    {
        using var late = new CancellationTokenSource(s_limit, time);
        for (var attempt = 0; attempt < MaxAttempts && !late.IsCancellationRequested && upstream() is { } session; attempt++)
        {
            try
            {
                return [.. await AskHubAsync(session, late.Token).WaitOrAbandonAsync(s_limit, time, late.Token), .. roster.Entries];
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                // The backup keeps the nodes of its earlier runs.
            }
        }

        return roster.Entries;
    }

    private async Task<RosterEntry[]> AskHubAsync(LinkSession session, CancellationToken cancellation)
    {
        var hub = session.Hello.Role == NodeRole.Hub
            ? session
            : await targets.ConnectAsync(await targets.ChooseAsync(AdminTarget.Hub, cancellation), cancellation);
        return await hub.Grains.GetGrain<IRosterGrain>(0).List();
    }
}
