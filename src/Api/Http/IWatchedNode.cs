using Microsoft.AspNetCore.Http;
using Quicksilver.Core;

namespace Quicksilver.Api;

/// <summary>What a reader with watches at two nodes needs to know of each.</summary>
internal interface IWatchedNode
{
    string Name { get; }

    string Region { get; }

    /// <summary>The node's own IP address, with its HTTP port.</summary>
    string Address { get; }

    /// <summary>True while an operator has paused the node's replication.</summary>
    bool IsPaused { get; }

    Staleness Staleness { get; }

    /// <summary>The most watches that can wait for a change.</summary>
    int MaxWatches { get; }

    /// <summary>Why the node may lack changes, as the sender of a request may hear it; null if nothing is known to be wrong.</summary>
    string? FindStaleness(HttpContext request);
}
