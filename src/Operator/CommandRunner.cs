using Quicksilver.Cli;

namespace Quicksilver.Operator;

/// <summary>
/// Runs commands of <c>qs</c> in the background, because some take hours. They end with the process: each can be repeated after an
/// interruption. Not safe for concurrent use.
/// </summary>
/// <param name="certificate">Path of the operator's own.</param>
internal sealed class CommandRunner(string certificate, Action<string> log, TimeProvider time)
{
    /// <summary>Between the end of a command and the next one for its subject, which then sees its effect.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    private readonly Dictionary<string, Command> _commands = [];
    private readonly HashSet<string> _succeeded = [];

    private sealed record Command(Step.Run Step, Task<Outcome> Task);

    /// <param name="Problem">Null after a success.</param>
    private sealed record Outcome(string? Problem, long At);

    /// <summary>The keys of the commands that have succeeded.</summary>
    public IReadOnlySet<string> Succeeded()
    {
        foreach (var (step, task) in _commands.Values)
        {
            if (step.Key is { } key && task is { IsCompletedSuccessfully: true, Result.Problem: null })
            {
                _succeeded.Add(key);
            }
        }

        return _succeeded;
    }

    /// <summary>Starts the command unless one runs for its subject. Returns a line for the status.</summary>
    public async Task<string> StartAsync(Step.Run step, IReadOnlyList<string> gateways)
    {
        if (_commands.TryGetValue(step.Subject, out var last))
        {
            if (!last.Task.IsCompleted)
            {
                return last.Step.Text;
            }

            var outcome = await last.Task;
            if (time.GetElapsedTime(outcome.At) < Pause)
            {
                return outcome.Problem is null ? last.Step.Text : $"qs {last.Step.Line} failed, and is tried again: {outcome.Problem}";
            }
        }

        _commands[step.Subject] = new(step, Task.Run(() => RunAsync(step, gateways)));
        return step.Text;
    }

    private async Task<Outcome> RunAsync(Step.Run step, IReadOnlyList<string> gateways)
    {
        string[] args = [.. step.Line.Split(' '), "--certificate", certificate, "--timeout", "30", .. gateways.SelectMany(Option)];
        var errors = new LastLineWriter();
        string? problem;
        try
        {
            var code = await QsCommand.RunAsync(args, Stream.Null, errors);
            problem = code == ExitCodes.Ok ? null : errors.Line;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            problem = e.Message;
        }

        log(problem is null ? $"qs {step.Line} has succeeded" : $"qs {step.Line} has failed: {problem}");
        return new(problem, time.GetTimestamp());

        static string[] Option(string gateway) => ["--gateway", gateway];
    }

    /// <summary>A move of shards reports its progress for as long as it takes.</summary>
    private sealed class LastLineWriter : StringWriter
    {
        public string Line { get; private set; } = "";

        public override void WriteLine(string? value) => Line = value ?? "";

        public override Task WriteLineAsync(string? value)
        {
            WriteLine(value);
            return Task.CompletedTask;
        }
    }
}
