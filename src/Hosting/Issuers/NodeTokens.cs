using Microsoft.Extensions.Logging;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>The one <see cref="TokenReader"/> of a node, for its HTTP port and its gateway. It is made when the first of them needs it.</summary>
internal sealed class NodeTokens(NodeSettings settings, NodeContext node, TimeProvider time, ILoggerFactory loggers) : IAsyncDisposable
{
    private readonly Lazy<(TokenReader Reader, IssuerKeyRing Keys)> _made = new(() =>
    {
        // The loop of the keys outlives the request that starts it.
        using var apart = ExecutionContext.IsFlowSuppressed() ? default(AsyncFlowControl?) : ExecutionContext.SuppressFlow();
        var access = new AccessGate(node);
        var keys = new IssuerKeyRing(settings.DataDirectory, settings.Region.Value, access.Current, settings.Discovery, time, loggers);
        keys.Start(node.Store.Loops);
        return (new(access, time) { Outside = new(keys, time) }, keys);
    });

    public TokenReader Reader => _made.Value.Reader;

    public ValueTask DisposeAsync() => _made.IsValueCreated ? _made.Value.Keys.DisposeAsync() : default;
}
