using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli;

/// <summary>A place in the past as people name it: a revision, how long ago, or a time.</summary>
internal static class Moment
{
    public const string HelpName = "REVISION|TIME";

    private const string End = "end";

    private const string Forms = "a revision, how long ago (such as 15m, 12h or 30d), or a time (such as 2026-01-31T12:00:00Z)";

    public static Option<string?> Option(string name, string description) => new(name)
    {
        Description = $"{description}: {Forms}",
        HelpName = HelpName,
        Validators = { Check },
    };

    /// <summary>As <see cref="Option"/>, for a place in a backup.</summary>
    public static Option<string?> OptionWithEnd(string name, string description) => new(name)
    {
        Description = $"{description}: {End}, {Forms}",
        HelpName = HelpName,
        Validators = { CheckUnlessEnd },
    };

    private static void CheckUnlessEnd(OptionResult result)
    {
        if (result.Tokens is not [.., { Value: End }])
        {
            Check(result);
        }
    }

    /// <summary>Reads the value of an <see cref="OptionWithEnd"/>. Both are null for the end.</summary>
    public static (Revision? Revision, DateTimeOffset? Time) InBackup(string? text) =>
        text is not (null or End) && TryParse(text, TimeProvider.System.GetUtcNow(), out var revision, out var time)
            ? (revision, revision is null ? time : null)
            : (null, null);

    private static void Check(OptionResult result)
    {
        if (result.Tokens.Count > 0 && !TryParse(result.Tokens[^1].Value, DateTimeOffset.UnixEpoch, out _, out _))
        {
            result.AddError($"{result.IdentifierToken?.Value ?? result.Option.Name} is '{result.Tokens[^1].Value}'; it must be {Forms}.");
        }
    }

    /// <summary>The revision that is meant. Throws <see cref="QuicksilverException"/> where it is not retained any more.</summary>
    public static async Task<Revision> FindAsync(string text, IKeyspaceHistory history, CancellationToken cancellation) =>
        !TryParse(text, TimeProvider.System.GetUtcNow(), out var revision, out var time) ? throw new FormatException($"'{text}' is not {Forms}.")
            : revision ?? await history.FindRevisionAsync(time, cancellation);

    /// <summary>False for a time or an age.</summary>
    public static bool IsRevision(string text) => TryParse(text, DateTimeOffset.UnixEpoch, out var revision, out _) && revision is not null;

    /// <summary>The plan for a revision that does not exist yet is empty, as if nothing had changed.</summary>
    public static void ThrowIfFuture(UndoPlan plan)
    {
        if (plan.Seen < plan.To)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.NotYet, $"There is no revision {plan.To} yet: the last one is {plan.Seen}.");
        }
    }

    /// <summary>Either a revision, or null and a time.</summary>
    internal static bool TryParse(string text, DateTimeOffset now, out Revision? revision, out DateTimeOffset time)
    {
        (revision, time) = (null, default);
        if (long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            revision = new(number);
            return true;
        }

        if (Durations.TryParse(text, out var ago))
        {
            time = ago < now - DateTimeOffset.UnixEpoch ? now - ago : DateTimeOffset.UnixEpoch;
            return true;
        }

        // The parser would also take 04/01/2027, which is in April or in January, and 1.5.
        return text is [_, _, _, _, '-', ..] && DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeLocal, out time);
    }
}
