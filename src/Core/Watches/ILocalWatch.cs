using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>A node in this process, at which a watch can stay registered between its answers.</summary>
internal interface ILocalWatches
{
    /// <param name="request">Its position is not used.</param>
    /// <param name="lost">As <see cref="LinkSession.Lost"/>.</param>
    ILocalWatch Open(KeyspaceId keyspace, WatchRequest request, CancellationToken lost, CancellationToken cancellation);

    /// <summary>Opens a watch whose answers share the wait of one request from another process. Null if that request is malformed.</summary>
    ILocalWatch? OpenForRequest(KeyspaceId keyspace, WatchRequest request, CancellationToken cancellation);
}

/// <summary>Gives the answers of <see cref="INodeCalls.WatchAsync"/> without a request for each. For one caller at a time.</summary>
internal interface ILocalWatch : IDisposable
{
    /// <summary>False if the caller must await <see cref="WaitAsync"/>, and then call this again with the same position.</summary>
    /// <param name="answer">Ok, or null for anything else: then the caller sends a request, which handles errors and retries.</param>
    bool TryAnswer(LogPosition after, out WatchAnswer? answer);

    /// <summary>Never throws: <see cref="TryAnswer"/> reports a cancellation.</summary>
    ValueTask WaitAsync();
}
