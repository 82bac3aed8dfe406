using Quicksilver.Core;

namespace Quicksilver.Sequencing;

/// <summary>The answers of one operation before the change, with it, and in regions without it.</summary>
/// <param name="name">Empty for all requests of the application together.</param>
internal sealed class OperationAnswers(string name, OperationPace pace, RequestSeries withChange, RequestSeries elsewhere)
{
    public string Name => name;

    public OperationPace Pace => pace;

    public RequestSeries WithChange => withChange;

    public RequestSeries Elsewhere => elsewhere;

    /// <summary>A redirect can be the success of a form, or send a caller to sign in. So both readings are tested.</summary>
    public IReadOnlyList<AnswerTrend> Trends => field ??= pace.Redirects > 0 ? [WithRedirects(), WithoutRedirects()] : [WithoutRedirects()];

    /// <summary>Bots come and go, so the errors of a whole application are compared with those of the last minutes.</summary>
    private double UsualErrors => name.Length == 0 ? Math.Max(pace.Errors, pace.Lately - pace.Redirects) : pace.Errors;

    private AnswerTrend WithRedirects() =>
        new((pace.Successes + pace.Redirects, UsualErrors), static count => count.Accepted(), withChange, elsewhere);

    private AnswerTrend WithoutRedirects() =>
        new((pace.Successes, pace.Redirects + UsualErrors), static count => count.Successes(), withChange, elsewhere);
}
