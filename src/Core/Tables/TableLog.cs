using Microsoft.Extensions.Logging;
using Quicksilver.Model;

namespace Quicksilver.Core;

internal static partial class TableLog
{
    public const string Category = "Quicksilver.Client.Table";

    [LoggerMessage(1, LogLevel.Warning, "Table '{Table}' is not current, and keeps trying. {Cause} If this lasts, run 'qs status'")]
    public static partial void NotCurrent(this ILogger logger, string table, string cause);

    [LoggerMessage(2, LogLevel.Information, "Table '{Table}' is current")]
    public static partial void CurrentAgain(this ILogger logger, string table);

    [LoggerMessage(3, LogLevel.Warning, "Table '{Table}' ignores revision {Revision} of key '{Key}', and keeps its last valid value, if any. {Reason} Correct that key")]
    public static partial void InvalidKey(this ILogger logger, string table, Key key, Revision revision, string reason);

    [LoggerMessage(4, LogLevel.Error, "A listener of table '{Table}' has thrown, and will get the same keys again. If this repeats, correct the listener")]
    public static partial void ListenerFailed(this ILogger logger, string table, Exception exception);

    [LoggerMessage(5, LogLevel.Warning, "Check that the type of table '{Table}' fits its data. {Finding}")]
    public static partial void TypeMayNotFit(this ILogger logger, string table, string finding);

    [LoggerMessage(6, LogLevel.Error, "A callback of a change token of table '{Table}' has thrown, and is not repeated. Correct the callback, or use OnChange")]
    public static partial void CallbackFailed(this ILogger logger, string table, Exception exception);

    [LoggerMessage(7, LogLevel.Warning, "Table '{Table}' starts from its cache file, at revision {Revision}. {Cause} It catches up when a node answers")]
    public static partial void StartedFromCache(this ILogger logger, string table, Revision revision, string? cause);
}
