namespace Quicksilver.Core;

internal enum RequestOutcome
{
    Answered,

    /// <summary>The caller got an answer such as 403 or 404.</summary>
    ClientError,

    /// <summary>The caller got a server error, or no answer.</summary>
    Failed,

    /// <summary>The caller was sent elsewhere, for example to sign in.</summary>
    Redirected,
}

/// <summary>Requests of one operation, such as a route, an action or a method of a hub or grain.</summary>
internal readonly record struct OperationFigures(string Name, long Total, long Failed, long ClientErrors, long Redirects = 0);

/// <summary>Counts the requests of one operation in one instance. Any thread may count, and one thread at a time may read.</summary>
/// <param name="began">The timestamp of the first request.</param>
internal sealed class OperationCounter(string name, long began)
{
    private readonly long[] _byOutcome = new long[4];

    public long Began => began;

    public UsualDuration Usual { get; } = new();

    /// <summary>How many requests have succeeded in time.</summary>
    public long Answers => Interlocked.Read(ref _byOutcome[(int)RequestOutcome.Answered]);

    /// <summary>What earlier reports have carried.</summary>
    public OperationFigures Reported { get; set; }

    public void Count(RequestOutcome outcome, TimeSpan duration, int requests = 1)
    {
        // An error can be quick on a route that streams, so only answers say what is usual.
        if (outcome is RequestOutcome.Answered or RequestOutcome.Redirected)
        {
            Usual.Add(duration, requests);
        }

        Interlocked.Add(ref _byOutcome[(int)(duration > Usual.Limit ? RequestOutcome.Failed : outcome)], requests);
    }

    /// <summary>The counts since the first request.</summary>
    public OperationFigures Read()
    {
        var failed = Interlocked.Read(ref _byOutcome[(int)RequestOutcome.Failed]);
        var clientErrors = Interlocked.Read(ref _byOutcome[(int)RequestOutcome.ClientError]);
        var redirects = Interlocked.Read(ref _byOutcome[(int)RequestOutcome.Redirected]);
        var answered = Interlocked.Read(ref _byOutcome[(int)RequestOutcome.Answered]);
        return new(name, answered + failed + clientErrors + redirects, failed, clientErrors, redirects);
    }
}
