using Quicksilver.Model;

namespace Quicksilver.Contracts;

/// <summary>What a reader sends to <c>POST /v1/KEYSPACE:report</c>.</summary>
/// <param name="Id">Random, and the same for the life of the reader.</param>
/// <param name="Cursor">Of the state that it was given last.</param>
/// <param name="IsShutdown">True for its last report, whose health is ignored.</param>
internal sealed record ReaderReport(
    string Id, string Name, WatchCursor Cursor, bool IsHealthy, string Problem = "", bool IsShutdown = false)
{
    /// <summary>Follows the name of the keyspace in the path.</summary>
    public const string Route = ":report";

    public const int MaxIdLength = 64;

    /// <summary>Longer names and problems are truncated.</summary>
    public const int MaxNameLength = 100;

    public const int MaxProblemLength = 300;
}
