using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using Quicksilver.Core;

namespace Quicksilver.Cli.CommandLine;

/// <summary>Options whose value is one of <see cref="Durations"/>.</summary>
internal static class TimeOptions
{
    public static void CheckDuration(OptionResult result)
    {
        try
        {
            if (result.Tokens.Count > 0)
            {
                Durations.Parse(result.Tokens[^1].Value);
            }
        }
        catch (FormatException e)
        {
            result.AddError($"{result.IdentifierToken?.Value ?? result.Option.Name}: {e.Message}");
        }
    }

    /// <summary>Reads a duration, or a number of seconds. Returns NaN for any other text.</summary>
    public static double SecondsOf(string text)
    {
        if (Durations.TryParse(text, out var duration))
        {
            return duration.TotalSeconds;
        }

        return double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) ? number : double.NaN;
    }

    /// <summary>An option that also takes a number without a unit, as seconds.</summary>
    public static Option<double> Seconds(string name, string description, double fallback, double least, double most, bool isRecursive = false) => new(name)
    {
        Description = description,
        Recursive = isRecursive,
        DefaultValueFactory = _ => fallback,
        CustomParser = result =>
        {
            var text = result.Tokens[^1].Value;
            var seconds = SecondsOf(text);
            if (!(seconds >= least && seconds <= most))
            {
                result.AddError(string.Create(CultureInfo.InvariantCulture, $"{name} is {text}; it must be {least} to {most} seconds, written as 1.5, 500ms or 2m."));
            }

            return seconds;
        },
    };
}
