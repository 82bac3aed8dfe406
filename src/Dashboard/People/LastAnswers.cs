namespace Quicksilver.Dashboard;

/// <summary>
/// Asks a node each time, and falls back to the last answer to the same question, because the dashboard is needed most during an outage.
/// Safe for concurrent use.
/// </summary>
internal sealed class LastAnswers<TQuestion, TAnswer>(Func<TQuestion, Task<TAnswer>> ask, TimeProvider time)
    where TQuestion : notnull
{
    /// <summary>Beyond that, the oldest answer is dropped.</summary>
    private const int MaxKept = 2_000;

    /// <summary>How long a request waits for a node if the last answer will do.</summary>
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan s_maxAge = TimeSpan.FromHours(12);

    private readonly Lock _gate = new();
    private readonly Dictionary<TQuestion, (TAnswer Answer, long AskedAt)> _kept = [];

    /// <summary>A call that has taken too long. While it is in flight, other requests do not wait.</summary>
    private volatile Task _overdue = Task.CompletedTask;

    /// <summary>Throws what the call throws, if there is no answer to fall back to.</summary>
    public async Task<TAnswer> GetAsync(TQuestion question, bool mayBeOld, CancellationToken cancellation)
    {
        if (!mayBeOld || Find(question) is not { } last)
        {
            return await AskAsync(question).WaitAsync(cancellation).ConfigureAwait(false);
        }

        if (_overdue.IsCompleted)
        {
            var asking = TryAskAsync(question);
            await asking.WaitAsync(s_patience, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
            if (!asking.IsCompleted)
            {
                _overdue = asking;
            }
        }

        return (Find(question) ?? last).Answer;
    }

    private (TAnswer Answer, long AskedAt)? Find(TQuestion question)
    {
        lock (_gate)
        {
            return _kept.TryGetValue(question, out var kept) && time.GetElapsedTime(kept.AskedAt) < s_maxAge ? kept : null;
        }
    }

    private async Task TryAskAsync(TQuestion question) =>
        await ((Task)AskAsync(question)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task<TAnswer> AskAsync(TQuestion question)
    {
        var askedAt = time.GetTimestamp();
        var answer = await ask(question).ConfigureAwait(false);
        lock (_gate)
        {
            if (!_kept.TryGetValue(question, out var kept) || kept.AskedAt <= askedAt)
            {
                _kept[question] = (answer, askedAt);
            }

            if (_kept.Count > MaxKept)
            {
                _kept.Remove(_kept.MinBy(one => one.Value.AskedAt).Key);
            }
        }

        return answer;
    }
}
