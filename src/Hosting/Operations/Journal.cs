using Microsoft.Extensions.Logging;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>A standard stream that may lead to systemd's journal, which takes a prefix of each line for its priority.</summary>
internal readonly record struct Journal(bool IsConnected)
{
    public static Journal Output { get; } = new(ProcessFacts.LeadsToJournal(descriptor: 1));

    public static Journal Errors { get; } = new(ProcessFacts.LeadsToJournal(descriptor: 2));

    /// <param name="text">Whole lines.</param>
    public string Mark(LogLevel level, string text)
    {
        var priority = level switch
        {
            LogLevel.Critical => "<2>",
            LogLevel.Error => "<3>",
            LogLevel.Warning => "<4>",
            LogLevel.Information => "<6>",
            _ => "<7>",
        };
        return IsConnected
            ? string.Concat(text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => $"{priority}{line}\n"))
            : text;
    }
}
