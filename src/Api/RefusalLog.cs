using System.Collections.Concurrent;
using System.Net;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.Logging;

namespace Quicksilver.Api;

/// <summary>
/// Logs what callers had no right to, as one JSON object a line. Who tries does so again and again: the same is counted and told once a minute. What was
/// changed is in the change log, with who changed it.
/// </summary>
internal sealed partial class RefusalLog(TimeProvider time, ILoggerFactory loggers)
{
    private const string Category = "Quicksilver.Audit";
    private const int MaxKept = 1_000;

    private static readonly TimeSpan Period = TimeSpan.FromMinutes(1);
    private static readonly JsonSerializerOptions Json = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    };

    private readonly ILogger _logger = loggers.CreateLogger(Category);
    private readonly ConcurrentDictionary<(string Address, string Why, string? User), Told> _told = new();

    private sealed class Told
    {
        public long? At { get; set; }

        public int Count { get; set; }
    }

    public void Refused(IPAddress? address, string method, string why, string? user = null)
    {
        // Bounded: strangers choose what is in it.
        if (_told.Count >= MaxKept)
        {
            _told.Clear();
        }

        var from = address?.ToString() ?? "";
        var told = _told.GetOrAdd((from, why, user), static _ => new());
        int count;
        lock (told)
        {
            told.Count++;
            if (told.At is { } last && time.GetElapsedTime(last) < Period)
            {
                return;
            }

            (count, told.Count, told.At) = (told.Count, 0, time.GetTimestamp());
        }

        LogRefused(_logger, JsonSerializer.Serialize(new { refused = why, from, method, count, user }, Json));
    }

    [LoggerMessage(1, LogLevel.Warning, "{Refusal}")]
    private static partial void LogRefused(ILogger logger, string refusal);
}
