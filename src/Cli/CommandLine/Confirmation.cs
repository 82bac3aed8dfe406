using System.CommandLine;

namespace Quicksilver.Cli.CommandLine;

/// <summary>The question before a command destroys data. Only a person who has typed the command is asked, so scripts need no option.</summary>
internal static class Confirmation
{
    public static Option<bool> YesOption() => new("--yes") { Description = "Skip the question that is asked at a terminal" };

    /// <summary>Throws <see cref="ArgumentException"/> unless the person types the name.</summary>
    public static async Task RequireAsync(Invocation run, bool isConfirmed, string consequence, string name)
    {
        if (isConfirmed || run.Around is not { CommandIsTyped: true, ErrorsAreSeen: true, Width: not null })
        {
            return;
        }

        run.Errors.Ask($"{consequence} Type '{name}' to confirm: ");

        // A read of a terminal cannot be cancelled.
        var typed = await Task.Run(() => new StreamReader(run.Around.Input()).ReadLine()).WaitAsync(run.Cancellation);
        if (typed?.Trim() != name)
        {
            throw new ArgumentException("Nothing was deleted. To skip this question, add --yes.");
        }
    }
}
