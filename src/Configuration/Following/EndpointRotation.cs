namespace Quicksilver.Configuration;

/// <summary>
/// Which endpoint a follower tries, how long it waits, and why the others have failed. A round has one failure for each
/// endpoint. Only <see cref="FollowerStateMachine"/> changes it; any thread may read <see cref="HasFailures"/>.
/// </summary>
internal sealed class EndpointRotation(SourcePlan plan, Random random)
{
    private readonly string?[] _causes = new string?[plan.Connection.Endpoints.Length];

    // Since a node was last followed.
    private int _failures;

    /// <summary>An offset in the connection string.</summary>
    public int Current { get; set; }

    public Uri Address => plan.Connection.Endpoints[Current];

    public bool HasFailures => Volatile.Read(ref _failures) > 0;

    public int FailedRounds => _failures / _causes.Length;

    /// <summary>
    /// How long a node may take to start its answer. With several nodes, a silent one must leave the next one time within
    /// the start. A slow one gets more in each round.
    /// </summary>
    public TimeSpan Patience => TimeSpan.FromSeconds(_causes.Length == 1 ? 10 : 2 << Math.Min(FailedRounds, 3));

    /// <summary>Notes why the current endpoint has failed, and returns the causes of all.</summary>
    public string Note(string cause)
    {
        var text = $"{Address}: {cause.TrimEnd('.')}.";
        if (_causes[Current] != text)
        {
            _causes[Current] = text;
            plan.Logger.CannotFollow(plan.Keyspace, text);
        }

        return string.Join(' ', _causes.OfType<string>());
    }

    public void FailOver()
    {
        Interlocked.Increment(ref _failures);
        Current = (Current + 1) % _causes.Length;
    }

    /// <summary>
    /// Zero within a round. Otherwise 50 ms to 5 s, spread so that the applications of a restarted node do not return at once.
    /// </summary>
    public TimeSpan NextPause()
    {
        var longest = _failures % _causes.Length != 0 ? 0 : Math.Min(100 << Math.Min(FailedRounds, 6), 5_000);
        return TimeSpan.FromMilliseconds(random.Next(longest / 2, longest + 1));
    }

    public void ForgetFailures()
    {
        Array.Clear(_causes);
        Volatile.Write(ref _failures, 0);
    }
}
