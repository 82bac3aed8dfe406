namespace Quicksilver.Core;

/// <summary>
/// Which of its gateways a link goes to, and when it leaves one that works for a better one. This one stays with the first that answers.
/// The loop of the link makes one call at a time; anything else that an implementation offers is its own matter.
/// </summary>
internal class GatewayPolicy(Func<IReadOnlyList<string>> gateways, TimeProvider time, EndpointTimes? times = null, Random? random = null)
{
    /// <summary>How long a gateway comes last that could not be used, or whose session ended at once.</summary>
    private static readonly TimeSpan AvoidFor = TimeSpan.FromSeconds(10);

    protected EndpointSelector Selector { get; } = new(times ?? new() { Jitter = 0 }, random ?? new Random(0));

    protected TimeProvider Time => time;

    protected TimeSpan Now => time.GetElapsedTime(0);

    /// <summary>All gateways as sessions name them, best first.</summary>
    protected string[] Gateways => [.. gateways().Select(GatewayAddress.Normalize).Distinct()];

    /// <summary>How often the node of the session is inspected, and others are looked for; null for never.</summary>
    public virtual TimeSpan? Period => null;

    /// <summary>How long a session is kept for the calls on it after a better one was found.</summary>
    public virtual TimeSpan DrainFor => TimeSpan.Zero;

    /// <summary>
    /// How long a session that is not fit is held back while others are tried: the wrong answer of a node without data is worse than none.
    /// After that it is used, and the search goes on. The time is shorter than the default deadline of a call.
    /// </summary>
    public virtual TimeSpan HoldBackFor => TimeSpan.FromSeconds(6);

    /// <summary>The gateways to try now, best first.</summary>
    public virtual IReadOnlyList<string> Order()
    {
        Selector.SetEndpoints(Gateways);
        return Selector.Order(Now);
    }

    /// <summary>A gateway answered, and could not be used, or fell silent at once.</summary>
    public virtual void OnFailed(string gateway) => Selector.Avoid(gateway, AvoidFor, Now);

    /// <summary>A gateway was seen to be usable by somebody else.</summary>
    public virtual void OnProven(string gateway) => Selector.Forgive(gateway);

    /// <param name="isReturn">True where it was preferred to another one that still works.</param>
    public virtual void OnConnected(LinkSession session, bool isReturn) => Selector.OnConnected(session.Gateway, Now, isReturn);

    public virtual void OnLost() => Selector.OnLost(Now);

    /// <summary>An attempt has failed, or a session has ended. The next attempt waits for the result, which does not throw.</summary>
    public virtual Task BeforeRetryAsync(CancellationToken stop) => Task.CompletedTask;

    /// <summary>Whether a session may be used: false where any other is better.</summary>
    /// <param name="isUsed">False before it is used.</param>
    public virtual Task<bool> IsFitAsync(LinkSession session, bool isUsed, CancellationToken stop) => Task.FromResult(true);

    /// <summary>Gateways that may be better than the current one, and are to be looked at now; best first.</summary>
    public virtual IReadOnlyList<string> TakeProbes(bool isFit) => [];

    /// <summary>Whether a session that was opened for that is better than the current one.</summary>
    public virtual Task<bool> IsBetterAsync(LinkSession other, CancellationToken stop) => Task.FromResult(false);
}
