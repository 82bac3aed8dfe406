using System.Collections.Concurrent;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>What is hashed, and how.</summary>
/// <param name="ByStubs">See <see cref="INodeGrain.StubHash"/>.</param>
internal readonly record struct HashKind(string[]? Keyspaces, bool ByStubs)
{
    public string Name => $"{ByStubs} {string.Join(' ', Keyspaces ?? ["*"])}";
}

/// <summary>Has the nodes of one comparison hash their pinned Views, however long that takes. Safe for concurrent use.</summary>
/// <param name="onShare">Hears how far the slowest node is.</param>
internal sealed class NodeHashes(ClusterWalk visit, Revision at, Action<double>? onShare)
{
    private readonly ConcurrentDictionary<NodeId, double> _shares = new();

    /// <summary>One answer for each kind. The node lets its pin go with the last one.</summary>
    public async Task<List<StateHashAnswer>> OfAsync(NodeStatus node, PinAnswer pin, HashKind[] kinds, CancellationToken cancellation)
    {
        List<StateHashAnswer> answers = [];
        Task<StateHashAnswer> CallAsync(HashKind kind, bool keepPin) =>
            PollAsync(() => visit.GrainOf(node).PollHash(pin.Pin, at, kind.Keyspaces, kind.ByStubs, keepPin, cancellation));

        _shares[node.Node] = 0;
        while (answers.Count < kinds.Length)
        {
            var (kind, keepPin) = (kinds[answers.Count], answers.Count + 1 < kinds.Length);
            var answer = pin.Problem is { } problem ? Failed(problem) : await AskAsync(() => CallAsync(kind, keepPin), Failed).ConfigureAwait(false);
            if (answer.Share is { } share)
            {
                _shares[node.Node] = (answers.Count + share) / kinds.Length;
                onShare?.Invoke(_shares.Values.Min());
            }
            else
            {
                answers.Add(answer);
            }
        }

        _shares[node.Node] = 1;
        return answers;
    }

    /// <summary>The node goes on for longer than a poll takes to time out, so one lost message does not end a hash of hours.</summary>
    private static async Task<StateHashAnswer> PollAsync(Func<Task<StateHashAnswer>> poll)
    {
        try
        {
            return await poll().ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return await poll().ConfigureAwait(false);
        }
    }

    private static StateHashAnswer Failed(string problem) => new(default, default, default, 0, problem);

    public static async Task<TAnswer> AskAsync<TAnswer>(Func<Task<TAnswer>> ask, Func<string, TAnswer> onProblem)
    {
        try
        {
            return await ask().ConfigureAwait(false);
        }
        catch (Exception e) when (e is not (OutOfMemoryException or OperationCanceledException))
        {
            return onProblem(e.Message);
        }
    }
}
