using System.Buffers.Text;
using System.Security.Authentication;
using System.Text.Json;

namespace Quicksilver.Core;

/// <summary>
/// The token of an outside issuer, from a file or a callback. It is asked for again regularly, and sooner if it ends soon. If that
/// fails, the last one stays in use until it expires. Safe for concurrent use.
/// </summary>
internal sealed class RenewedToken(Func<CancellationToken, ValueTask<string>> source, TimeProvider time)
{
    /// <summary>Narrows a token to one of the principals that it stands for.</summary>
    public const string PrincipalHeader = "Quicksilver-Principal";

    public const int MaxLength = 16 * 1024;

    private static readonly TimeSpan s_minPeriod = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_sourceLimit = TimeSpan.FromSeconds(30);

    /// <summary>A call waits this long for a renewal, if the token that it has is still valid.</summary>
    private static readonly TimeSpan s_patience = TimeSpan.FromMilliseconds(250);

    private readonly object _gate = new();
    private volatile State _state = new("", default, null, default, TimeSpan.Zero);
    private Task _renewal = Task.CompletedTask;

    /// <param name="Problem">Of the last attempt.</param>
    /// <param name="Period">From <paramref name="At"/> to the next attempt.</param>
    private sealed record State(string Text, DateTimeOffset Expires, string? Problem, DateTimeOffset At, TimeSpan Period);

    private TimeSpan Period { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Of the token in use.</summary>
    public DateTimeOffset Expires => _state.Expires;

    /// <summary>Never waits. It is the same instance until there is another token, and empty before the first.</summary>
    public string Current
    {
        get
        {
            _ = RenewIfDue();
            return _state.Text;
        }
    }

    public static RenewedToken OfFile(string path, TimeProvider time) =>
        new(_ => new(TextFile.Parse(path, isStrict: false, text => text)), time) { Period = TimeSpan.FromSeconds(2) };

    /// <summary>Throws <see cref="AuthenticationException"/> if the source fails, and no valid token is left.</summary>
    public async ValueTask<string> GetAsync(CancellationToken cancellation)
    {
        if (RenewIfDue() is { IsCompleted: false } renewal)
        {
            var limit = time.GetUtcNow() + s_minPeriod < Expires ? s_patience : Timeout.InfiniteTimeSpan;
            await renewal.WaitAsync(limit, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
        }

        return _state is { Problem: { } problem } failed && time.GetUtcNow() >= failed.Expires
            ? throw new AuthenticationException($"There is no token: {problem}")
            : _state.Text;
    }

    private Task RenewIfDue()
    {
        // By the clock, as nodes judge tokens: a machine that slept has moved it by another time than has passed.
        bool IsDue() => _state is var state && (time.GetUtcNow() - state.At).Duration() >= state.Period;
        if (!IsDue())
        {
            return Task.CompletedTask;
        }

        lock (_gate)
        {
            return _renewal = _renewal.IsCompleted && IsDue() ? Task.Run(RenewAsync) : _renewal;
        }
    }

    private async Task RenewAsync()
    {
        var state = _state;
        using var limit = new CancellationTokenSource(s_sourceLimit, time);
        try
        {
            // On another thread, so that the limit also holds for a source that blocks.
            var stop = limit.Token;
            var text = (await Task.Run(() => source(stop).AsTask(), stop).WaitAsync(stop).ConfigureAwait(false)).Trim();
            state = state with { Expires = ExpiryOf(text), Text = text == state.Text ? state.Text : text, Problem = null };
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            var problem = limit.IsCancellationRequested ? $"none came within {s_sourceLimit.TotalSeconds} s." : e.Message;
            state = state with { Problem = problem };
        }

        var now = time.GetUtcNow();
        var period = Math.Clamp((state.Expires - now).Ticks / 4, s_minPeriod.Ticks, Period.Ticks);
        _state = state with { At = now, Period = new(period) };
    }

    /// <summary>Throws <see cref="FormatException"/>, whose message has no part of the text.</summary>
    private static DateTimeOffset ExpiryOf(string token)
    {
        try
        {
            if (token.Length <= MaxLength && token.Split('.') is [[_, ..], var claims, [_, ..]]
                && token.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.' or '='))
            {
                using var json = JsonDocument.Parse(Base64Url.DecodeFromChars(claims));
                return DateTimeOffset.FromUnixTimeSeconds((long)json.RootElement.GetProperty("exp").GetDouble());
            }
        }
        catch (Exception e)
            when (e is FormatException or JsonException or KeyNotFoundException or InvalidOperationException or ArgumentException)
        {
            // The same advice as for any other text.
        }

        throw new FormatException(
            $"the text is not a JSON Web Token with the claim 'exp' and at most {MaxLength} characters. Remove quotes and other text.");
    }
}
