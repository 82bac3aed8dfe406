using Grpc.Core;
using Quicksilver.Core;
using Quicksilver.Core.Protocol;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>Answers one request of a watch in parts, until its wait is over (docs/internals/design/frames.md).</summary>
internal sealed class StreamedWatch(IApiNode node, NodeCaller caller, ServerCallContext context)
{
    /// <summary>Returns the last answer, which is the only one if the client takes no parts.</summary>
    public async ValueTask<WatchAnswer> AnswerAsync(KeyspaceId keyspace, Core.WatchRequest request)
    {
        var cancellation = context.CancellationToken;
        if (context is IPartSender { TakesParts: true } parts && request.After is { } cursor && caller.Node is ILocalWatches watches)
        {
            var wait = new Deadline(parts.Time, request.MaxWait);

            // The consumer of a change may need the watch's place in that limit for a read.
            var admission = context.GetHttpContext().Features.Get<PrincipalLimits.Admission>();
            using var watch = watches.OpenForRequest(keyspace, request, cancellation);
            while (watch is not null)
            {
                WatchAnswer? answer;
                while (!watch.TryAnswer(cursor, out answer))
                {
                    await watch.WaitAsync().ConfigureAwait(false);
                }

                if (answer is null)
                {
                    break;
                }

                // If this change is the only new revision, nothing else can have changed what a token stands for.
                var isOnlyRevision = caller.Principal is not null && answer.Context.Position.Revision == cursor.Revision.Next;
                if (answer.Changes.Length == 0 || wait.Left <= TimeSpan.Zero || admission?.IsAtOwnLimit == true
                    || !(isOnlyRevision || await IsSameCallerAsync().ConfigureAwait(false))
                    || !parts.TrySend(answer.ToWire((uint)answer.Status)))
                {
                    return answer;
                }

                cursor = answer.To;
            }

            request = request with { After = cursor, MaxWait = wait.Left };
        }

        // This gives each refusal and each move to another ring, and asks the hub for changes that this node lacks.
        return await caller.Node.WatchAsync(keyspace, request, cancellation).ConfigureAwait(false);
    }

    /// <summary>False if the token has expired, or stands for other principals now. The next request is then judged anew.</summary>
    private async ValueTask<bool> IsSameCallerAsync()
    {
        try
        {
            var now = await node.CallAsync(context.GetHttpContext(), writes: null).ConfigureAwait(false);
            return (now.Principal, now.Credential) == (caller.Principal, caller.Credential);
        }
        catch (QuicksilverException)
        {
            return false;
        }
    }
}
