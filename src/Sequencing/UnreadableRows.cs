using Microsoft.Extensions.Logging;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>Logs the rows that a sweeper cannot read and leaves out, while it continues with the others.</summary>
internal sealed partial class UnreadableRows(TimeProvider time, ILogger logger)
{
    private readonly ILogger _logger = logger;
    private long? _warnedAt;

    /// <summary>Logs the first time, and then once a minute.</summary>
    public void Warn(StorageException unreadable)
    {
        if (_warnedAt is { } last && time.GetElapsedTime(last) < LoopFailures.WarningPeriod)
        {
            return;
        }

        _warnedAt = time.GetTimestamp();
        LogUnreadable(unreadable.Message);
    }

    [LoggerMessage(1, LogLevel.Warning, "Data that may have to be deleted cannot be read and stays, retrying: {Why}. See docs/troubleshooting.md#quicksilvercorruption")]
    private partial void LogUnreadable(string why);
}
