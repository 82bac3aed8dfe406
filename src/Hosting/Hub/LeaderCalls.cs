using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Waits for a leader's answer as long as nobody else leads. One that hangs would hold up everything behind its call for seconds, when
/// another one has long been elected.
/// </summary>
/// <param name="findLeader">Who leads now; null where that is not known, and then the answer may come yet.</param>
internal sealed class LeaderCalls(Func<NodeId?> findLeader, TimeProvider time)
{
    private static readonly TimeSpan LookPeriod = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// The answer of <paramref name="leader"/>. Throws what the call threw; where another node leads before it is there, <see cref="QuicksilverException"/>
    /// with an unknown outcome.
    /// </summary>
    public async Task<T> AnswerAsync<T>(NodeId leader, Task<T> call)
    {
        while (!call.IsCompleted)
        {
            await ((Task)call).WaitAsync(LookPeriod, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!call.IsCompleted && findLeader() is { } present && present != leader)
            {
                call.Ignore();
                throw new QuicksilverException(QuicksilverErrorCode.Unavailable, $"'{leader}' did not answer, and '{present}' leads the hub now.", WriteOutcome.Unknown);
            }
        }

        return await call.ConfigureAwait(false);
    }
}
