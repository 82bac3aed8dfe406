using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Quicksilver.Client;
using Quicksilver.Core;

namespace Quicksilver.Api;

/// <summary>
/// Decides when one watch must leave a node that is not ready. A load balancer sends only new connections elsewhere, so the node ends
/// the watch, and its client resumes. A paused or cut-off node is ready, and keeps its watches.
/// </summary>
/// <param name="node">Null if the API does not run in a node.</param>
internal sealed class UnreadyWatch(IWatchedNode? node, HttpContext request, TimeProvider time)
{
    /// <summary>A client that has no other node comes back, and is served for this long each time.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(10);

    private long _checkedAt = time.GetTimestamp();
    private bool _canResume;

    /// <summary>To be called after an event, or with null after a sign of life. If it returns true, the caller ends the watch.</summary>
    public bool MustEndAfter(WatchEvent? sent)
    {
        // An initial state that is cut short would have to be loaded again.
        _canResume |= sent is not null && sent.Cursor != default;
        if (!_canResume || time.GetElapsedTime(_checkedAt) < Period)
        {
            return false;
        }

        _checkedAt = time.GetTimestamp();
        if (node?.Staleness != Staleness.NotReady)
        {
            return false;
        }

        CloseConnection(request);
        return true;
    }

    /// <summary>Closes the connection once its requests have ended, so that the client's next request passes the load balancer.</summary>
    public static void CloseConnection(HttpContext request) => request.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
}
