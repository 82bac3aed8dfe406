using System.Text;
using Microsoft.Extensions.Logging;
using Quicksilver.Api;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// The last good keys of one issuer, in memory and in a file, so that they outlast an outage of the issuer and a restart. There is
/// one fetch at a time. Safe for concurrent use.
/// </summary>
/// <param name="source">As <see cref="SourceOf"/>.</param>
internal sealed partial class IssuerKeys(
    string file, string source, Func<Issuer, Task<SigningKeys>> fetch, TimeProvider time, ILogger logger)
{
    public static readonly TimeSpan RefreshPeriod = TimeSpan.FromHours(1);

    /// <summary>Between two fetches for keys that are not known, and after one that has failed.</summary>
    public static readonly TimeSpan RetryPeriod = TimeSpan.FromSeconds(30);

    /// <summary>The same while there are no keys at all.</summary>
    private static readonly TimeSpan s_firstRetryPeriod = TimeSpan.FromSeconds(5);

    private const string Withdrawn = "Its key set has no RSA or EC keys.";

    private readonly Lock _gate = new();
    private volatile SigningKeys? _keys;
    private Task _fetching = Task.CompletedTask;
    private long? _fetchedAt;
    private long? _missedAt;
    private volatile string? _problem;

    /// <summary>The same instance until the keys change; null if there have never been any.</summary>
    public SigningKeys? Keys => _keys;

    public string Source => source;

    /// <summary>Why the last fetch has failed, or null.</summary>
    public string? Problem => _problem;

    /// <summary>Does not fail.</summary>
    public Task Fetching => Volatile.Read(ref _fetching);

    /// <summary>Keys count only for the issuer, the URLs and the authorities that they came from.</summary>
    public static string SourceOf(Issuer issuer) =>
        RowWords.Escape($"{issuer.Id} {issuer.Url} {issuer.KeysUrl} {string.Join(' ', issuer.Authorities)}");

    public void Load()
    {
        try
        {
            _keys = File.ReadAllText(file).Split('\n', 2) is [var first, var json] && first == source ? SigningKeys.Read(json) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // They are fetched.
        }
    }

    /// <summary>Starts a fetch if one is due. Returns the one that runs, if any.</summary>
    /// <param name="isMissed">True if none of them has signed a token.</param>
    public Task Refresh(Issuer issuer, bool isMissed)
    {
        lock (_gate)
        {
            var period = _keys is null ? s_firstRetryPeriod : _problem is null ? RefreshPeriod : RetryPeriod;
            var isForMiss = isMissed && _keys is not null && IsOlder(_missedAt, RetryPeriod);
            if (_fetching.IsCompleted && (isForMiss || IsOlder(_fetchedAt, period)))
            {
                _fetchedAt = time.GetTimestamp();
                _missedAt = isForMiss ? _fetchedAt : _missedAt;
                _fetching = Task.Run(() => FetchAsync(issuer));
            }

            return _fetching;
        }
    }

    private bool IsOlder(long? since, TimeSpan limit) => since is not { } at || time.GetElapsedTime(at) >= limit;

    private async Task FetchAsync(Issuer issuer)
    {
        try
        {
            var keys = await fetch(issuer).ConfigureAwait(false);
            if (keys.Json != _keys?.Json || _problem is not (null or Withdrawn))
            {
                _keys = keys.Json == _keys?.Json ? _keys : keys;
                Directory.CreateDirectory(Path.GetDirectoryName(file)!);
                DurableFile.Replace(file, Encoding.UTF8.GetBytes($"{source}\n{keys.Json}"));
            }

            if (keys.IsEmpty && _problem != Withdrawn)
            {
                LogWithdrawn(logger, Path.GetFileName(file));
            }

            _problem = keys.IsEmpty ? Withdrawn : null;
        }
        catch (OperationCanceledException)
        {
            // The node stops.
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (_problem != e.Message)
            {
                LogFailure(logger, Path.GetFileName(file), _problem = e.Message);
            }
        }
    }

    [LoggerMessage(1, LogLevel.Warning, "Cannot refresh the keys of issuer '{Issuer}'; any earlier ones stay in use. {Cause} Let this node reach the issuer, or correct the issuer's options")]
    private static partial void LogFailure(ILogger logger, string issuer, string cause);

    [LoggerMessage(2, LogLevel.Warning, "Issuer '{Issuer}' publishes no RSA or EC keys, so all of its tokens are rejected. Give the issuer a signing key")]
    private static partial void LogWithdrawn(ILogger logger, string issuer);
}
