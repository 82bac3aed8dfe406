using System.Reflection;
using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting.Tests.Frames;

/// <summary>A real node, except that a watch waits until it is cancelled. The node's own wait of 3 s could end on a busy machine.</summary>
internal sealed class HeldWatches(IApiNode node) : IApiNode
{
    public bool IsLocal => node.IsLocal;

    public async ValueTask<NodeCaller> CallAsync(HttpContext request, int? writes)
    {
        var caller = await node.CallAsync(request, writes);
        var calls = DispatchProxy.Create<INodeCalls, Calls>();
        ((Calls)calls).Real = caller.Node;
        return caller with { Node = calls };
    }

    public ValueTask CheckAsync(HttpContext request) => node.CheckAsync(request);

    public void OnWatch(HttpContext request) => node.OnWatch(request);

    public void OnRefused(HttpContext request, string why) => node.OnRefused(request, why);

    public ValueTask<IQuicksilverClient> OpenAsync(HttpContext request, SessionToken? session, int writes) =>
        node.OpenAsync(request, session, writes);

    public ValueTask<(string Principal, IReadOnlyList<string> Rights)?> FindCallerAsync(HttpContext request) =>
        node.FindCallerAsync(request);

    public ValueTask<NodeStatus> StatusAsync(HttpContext request) => node.StatusAsync(request);

    internal class Calls : DispatchProxy
    {
        public INodeCalls? Real { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => targetMethod!.Name == nameof(INodeCalls.WatchAsync)
            ? new ValueTask<WatchAnswer>(new TaskCompletionSource<WatchAnswer>().Task.WaitAsync((CancellationToken)args![^1]!))
            : targetMethod.Invoke(Real, args);
    }
}
