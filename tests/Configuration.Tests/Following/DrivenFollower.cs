using System.Text.Json;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Quicksilver.Configuration.Tests;

/// <summary>The engine of a follower with its real state, for a test that plays the nodes. It opens no connection.</summary>
internal sealed class DrivenFollower : ILogger, IDisposable
{
    private readonly FollowerReports _reports;

    public DrivenFollower(int endpoints, int seed = 0)
    {
        var addresses = Enumerable.Range(1, endpoints).Select(port => $"http://127.0.0.1:{port}");
        var options = new QuicksilverConfigurationOptions { ConnectionString = $"Endpoint={string.Join(',', addresses)}" };
        Plan = SourcePlan.Of("flags.ring1", options, new ConfigurationBuilder()) with { Logger = this };
        _reports = new(Plan, () => { });
        State = new(Plan, Consume, _reports, CancellationToken.None);
        Machine = new(Plan, State, new Random(seed), () => IsStarted = true);
    }

    public SourcePlan Plan { get; }

    public FollowedState State { get; }

    public FollowerStateMachine Machine { get; }

    public bool IsStarted { get; private set; }

    /// <summary>Each state that the application was given.</summary>
    public List<KeyspaceState> Handed { get; } = [];

    public List<string> Messages { get; } = [];

    /// <param name="line">Is sent as JSON. Null is an empty line.</param>
    public StreamStep Send(object? line) => Take(Machine.OnLine(line is null ? null : JsonSerializer.SerializeToElement(line)));

    public StreamStep Supply(Func<Row, string> value) =>
        Take(Machine.OnFetched([.. Machine.Wanted.Rows.Select(row => new Row(row.Key, value(row), row.Revision))]));

    private StreamStep Take(StreamStep step)
    {
        if (step is StreamStep.Follow or StreamStep.FollowRing)
        {
            Machine.OnFollowing();
        }

        Machine.Publish();
        return step;
    }

    public void Fail(Exception error, bool isInterrupted = false, bool isSilent = false)
    {
        Machine.OnError(error, isInterrupted, isSilent);
        Machine.Publish();
    }

    public bool SendAsSecond(object line, int epoch)
    {
        var isNew = State.ApplyFromSecond(new(JsonSerializer.SerializeToElement(line)), epoch);
        State.Publish();
        return isNew;
    }

    private Applied Consume(KeyspaceState state)
    {
        Handed.Add(state);
        return new(state.Rows, null);
    }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        Messages.Add(formatter(state, exception));

    public void Dispose()
    {
        State.Dispose();
        _reports.Dispose();
    }
}
