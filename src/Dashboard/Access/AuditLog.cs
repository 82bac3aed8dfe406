using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>What somebody changes or wants to change; never with a value.</summary>
/// <param name="By">Who.</param>
/// <param name="What">As <c>put</c> or <c>hub repair</c>.</param>
/// <param name="Keys">The first of them, as text.</param>
/// <param name="Condition">Under which it happens; null for none.</param>
internal sealed record UserChange(string By, string What, string? Keyspace, IReadOnlyList<string> Keys, string? Condition);

/// <summary>Logs each change that is made here, as one JSON object a line.</summary>
internal sealed partial class AuditLog(ILoggerFactory loggers)
{
    /// <summary>As a node's: one filter finds both.</summary>
    public const string Category = "Quicksilver.Audit";

    private static readonly JsonSerializerOptions Json = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Changes whose author is remembered.</summary>
    private const int MaxAuthors = 10_000;

    private readonly ILogger _logger = loggers.CreateLogger(Category);
    private readonly Lock _gate = new();

    // By position: a hub that was restored gives out the same revisions again, in another history.
    private readonly Dictionary<LogPosition, string> _authors = [];
    private readonly Queue<LogPosition> _positions = [];

    /// <summary>Makes a change, and logs how it ended.</summary>
    /// <param name="positionOf">Tells the history of the revision that the change got.</param>
    public async ValueTask<CommitResult> RunAsync(UserChange change, Func<ValueTask<CommitResult>> make, Func<Revision, LogPosition> positionOf)
    {
        try
        {
            var result = await make().ConfigureAwait(false);
            if (result.Status == CommitStatus.Committed)
            {
                Remember(positionOf(result.Revision), change.By);
            }

            Write(change, result.Status.ToString(), result.Revision.Value, result.OperationId);
            return result;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Whoever stops to wait for a write that was sent hears of it inside. What says nothing of an outcome was not sent.
            var known = e as QuicksilverException ?? e.InnerException as QuicksilverException;
            Write(change, (known?.Outcome is null or WriteOutcome.NotAWrite ? WriteOutcome.NotCommitted : known.Outcome).ToString(), null, known?.OperationId);
            throw;
        }
    }

    private void Remember(LogPosition position, string by)
    {
        lock (_gate)
        {
            if (_authors.TryAdd(position, by))
            {
                _positions.Enqueue(position);
            }

            if (_positions.Count > MaxAuthors)
            {
                _authors.Remove(_positions.Dequeue());
            }
        }
    }

    /// <summary>Who made a change here since the start; null for all others. Without certificates the change log has no names.</summary>
    public string? AuthorOf(LogPosition position)
    {
        lock (_gate)
        {
            return _authors.GetValueOrDefault(position);
        }
    }

    public void Write(UserChange change, string outcome, long? revision = null, OperationId? operation = null) => LogChange(_logger, Terminal.Line(JsonSerializer.Serialize(
        new
        {
            by = change.By, what = change.What, keyspace = change.Keyspace, keys = change.Keys, condition = change.Condition, outcome, revision, operation = operation?.ToString(),
        },
        Json)));

    [LoggerMessage(1, LogLevel.Information, "{Change}")]
    private static partial void LogChange(ILogger logger, string change);
}
