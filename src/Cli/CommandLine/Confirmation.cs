using System.CommandLine;

namespace Quicksilver.Cli.CommandLine;

/// <summary>The question before a command destroys data. Only a person who has typed the command is asked, so scripts need no option.</summary>
internal static class Confirmation
{
    public static Option<bool> YesOption() => new("--yes") { Description = "Skip the question that is asked at a terminal" };

    /// <summary>Throws <see cref="ArgumentException"/> unless the person types the name.</summary>
    public static async Task RequireAsync(Invocation run, bool isConfirmed, string consequence, string name)
    {
        if (!isConfirmed && await AskAsync(run, $"{consequence} Type '{name}' to confirm: ") is { } typed && typed != name)
        {
            throw new ArgumentException("Nothing was deleted. To skip this question, add --yes.");
        }
    }

    /// <summary>The answer, or null if no person has typed the command.</summary>
    public static async Task<string?> AskAsync(Invocation run, string question)
    {
        if (run.Around is not { CommandIsTyped: true, ErrorsAreSeen: true, Width: not null })
        {
            return null;
        }

        run.Errors.Ask(question);

        // A read of a terminal cannot be cancelled.
        var typed = await Task.Run(() => new StreamReader(run.Around.Input()).ReadLine()).WaitAsync(run.Cancellation);
        return typed?.Trim() ?? "";
    }
}
