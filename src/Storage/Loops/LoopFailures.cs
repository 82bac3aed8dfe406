using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>The failures of a loop since its last good step.</summary>
/// <param name="Since">Timestamp of the first one.</param>
/// <param name="Error">Type of the last exception. Never its message, which can quote a value or a secret.</param>
internal sealed record LoopFailure(long Since, long Count, string Error);

/// <summary>Decides when a loop counts as failing, and what is logged. One step calls it at a time; any thread may read it.</summary>
internal sealed partial class LoopFailures(LoopKind kind, TimeProvider time)
{
    /// <summary>Failures in a row from which on the status names the loop.</summary>
    public const int LastingFrom = 3;

    /// <summary>Between two warnings, even if steps succeed in between: some loops take several steps a second.</summary>
    public static readonly TimeSpan WarningPeriod = TimeSpan.FromMinutes(1);

    private volatile LoopFailure? _current;
    private long? _warnedAt;
    private bool _isWarned;

    /// <summary>Null unless the loop keeps failing.</summary>
    public (TimeSpan For, string Error)? Lasting =>
        _current is { Count: >= LastingFrom } failure ? (time.GetElapsedTime(failure.Since), failure.Error) : null;

    public void OnFailed(Exception e, ILogger logger)
    {
        _current = new(_current?.Since ?? time.GetTimestamp(), (_current?.Count ?? 0) + 1, e.GetType().Name);
        if (_warnedAt is not { } last || time.GetElapsedTime(last) >= WarningPeriod)
        {
            (_warnedAt, _isWarned) = (time.GetTimestamp(), true);
            LogFailed(logger, kind.Name, kind.Effect, Describe(e));
        }
    }

    public void OnSucceeded(ILogger logger)
    {
        _current = null;
        if (_isWarned)
        {
            _isWarned = false;
            LogRecovered(logger, kind.Name);
        }
    }

    /// <summary>Only these types are known to keep values out of their messages. For a bug, the stack says more anyway.</summary>
    private static string Describe(Exception e) =>
        e is StorageException or MalformedDataException or QuicksilverException or IOException or UnauthorizedAccessException
            ? e.Message
            : $"{e.GetType()} {e.StackTrace?.Trim()}";

    [LoggerMessage(90, LogLevel.Warning, "The background task '{Task}' failed and is retried. Until it works, {Effect}. Cause: {Why}. See docs/troubleshooting.md#quicksilvertaskfailing")]
    private static partial void LogFailed(ILogger logger, string task, string effect, string why);

    [LoggerMessage(91, LogLevel.Information, "The background task '{Task}' works again")]
    private static partial void LogRecovered(ILogger logger, string task);
}
