namespace Quicksilver.Core;

/// <summary>The headers by which a reader keeps watches at two different nodes.</summary>
internal static class WatchHeaders
{
    /// <summary>Of the response: the name of the node.</summary>
    public const string Node = "Quicksilver-Node";

    /// <summary>Of the response: the region of the node.</summary>
    public const string Region = "Quicksilver-Region";

    /// <summary>Of the response: is present while an operator has paused the node's replication.</summary>
    public const string Paused = "Quicksilver-Paused";

    /// <summary>
    /// Of the request: <see cref="First"/> or <see cref="Second"/>. With either, an idle node that may lack changes sends a line with
    /// the field <see cref="StaleField"/> in place of an empty line.
    /// </summary>
    public const string Stream = "Quicksilver-Stream";

    public const string First = "first";

    /// <summary>The reader has another watch, so a node with many watches may refuse this one.</summary>
    public const string Second = "second";

    public const string StaleField = "stale";
}
