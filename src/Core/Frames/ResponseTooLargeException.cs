using Grpc.Core;

namespace Quicksilver.Core.Protocol;

/// <summary>The node has made a call whose response does not fit into a frame. Its status says nothing of the outcome of a write.</summary>
internal sealed class ResponseTooLargeException(bool mayRepeat)
    : RpcException(new(StatusCode.Unavailable, "The response does not fit into a frame."))
{
    /// <summary>True if the call has no side effects.</summary>
    public bool MayRepeat => mayRepeat;
}
