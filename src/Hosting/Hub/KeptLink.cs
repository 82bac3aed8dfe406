using Quicksilver.Client;

namespace Quicksilver.Hosting;

/// <summary>
/// Lets a series of calls share a link for as long as they prefer the same gateway: to connect takes longer than to ask. After it is disposed, each call has a
/// link of its own. Safe for concurrent use.
/// </summary>
/// <param name="open">Starts a link over some gateways.</param>
internal sealed class KeptLink(Func<IReadOnlyList<string>, GatewayLink> open) : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private GatewayLink? _idle;
    private bool _isClosed;

    /// <summary>A link is not used again after a call over it has thrown.</summary>
    /// <param name="gateways">At least one, the preferred one first.</param>
    public async Task<TAnswer> CallAsync<TAnswer>(IReadOnlyList<string> gateways, Func<ILink, Task<TAnswer>> call)
    {
        var link = Take();
        if (link?.Current is not { Lost.IsCancellationRequested: false } session || session.Gateway != gateways[0])
        {
            await CloseAsync(link);
            link = open(gateways);
        }

        var unused = link;
        try
        {
            var answer = await call(link);
            unused = Keep(link);
            return answer;
        }
        finally
        {
            await CloseAsync(unused);
        }
    }

    private GatewayLink? Take()
    {
        lock (_gate)
        {
            (var link, _idle) = (_idle, null);
            return link;
        }
    }

    /// <summary>Returns the link that is not kept, if there is one.</summary>
    private GatewayLink? Keep(GatewayLink link)
    {
        lock (_gate)
        {
            if (_isClosed)
            {
                return link;
            }

            (var before, _idle) = (_idle, link);
            return before;
        }
    }

    private static ValueTask CloseAsync(GatewayLink? link) => link?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <summary>A call that is under way goes on, and closes its link when it ends.</summary>
    public ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            _isClosed = true;
        }

        return CloseAsync(Take());
    }
}
