using System.CommandLine;
using System.Globalization;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>The options for the limits of a principal. A limit that is left out keeps its value.</summary>
internal sealed class PrincipalLimitOptions
{
    private const string Never = "never";

    private readonly Option<string?> _expires = new("--expires")
    {
        Description = "Time after which it has no rights: 12h, 30d or never. Default: unchanged, at first never", HelpName = "DURATION",
    };

    private readonly Option<string?> _maxCalls = new("--max-calls")
    {
        Description = "Limit of concurrent requests and watches at each node; none for 1,024 requests and 8,192 watches. Default: unchanged, at first none",
        HelpName = "N", Validators = { Checks.AtLeast(1) },
    };

    private readonly Option<string?> _maxWrites = new("--max-writes")
    {
        Description = "Limit of writes per second at each node, or none. Default: unchanged, at first none",
        HelpName = "N", Validators = { Checks.AtLeast(1) },
    };

    private readonly Option<string?> _fresh = new("--fresh")
    {
        Description = "Reject requests in a region without contact to the hub for this long: 10m, 12h or none. Default: unchanged, at first none",
        HelpName = "DURATION",
    };

    public PrincipalLimitOptions()
    {
        foreach (var (option, word) in new[] { (_expires, Never), (_fresh, KeptOptions.None) })
        {
            option.Validators.Add(result =>
            {
                if (result.Tokens is not [.., var last] || last.Value != word)
                {
                    TimeOptions.CheckDuration(result);
                }
            });
        }
    }

    public void AddTo(Command command) => Array.ForEach([_expires, _maxCalls, _maxWrites, _fresh], command.Options.Add);

    /// <summary>Returns the change of a rule. Throws <see cref="FormatException"/> before it calls a node.</summary>
    public async Task<Func<AccessRule, AccessRule>> ReadAsync(ParseResult parsed, Invocation run)
    {
        AccessRule Change(AccessRule rule) => rule with
        {
            MaxCalls = parsed.Choose(_maxCalls, rule.MaxCalls, text => ParseCount(_maxCalls, text)),
            MaxWrites = parsed.Choose(_maxWrites, rule.MaxWrites, text => ParseCount(_maxWrites, text)),
            Fresh = parsed.Choose(_fresh, rule.Fresh, ParseFresh),
        };

        _ = Change(new());
        if (parsed.GetValue(_expires) is not { } life)
        {
            return Change;
        }

        var end = LogTime.None;
        if (life != Never)
        {
            // Its answer has the corrections.
            await run.Client.Catalog.FindAsync(AccessRows.Keyspace.Value, ReadOptions.Linearizable, run.Cancellation);
            end = run.Corrections.ToLog(new LogTime((TimeProvider.System.GetUtcNow() + Durations.Parse(life)).ToUnixTimeMilliseconds()));
        }

        return rule => Change(rule) with { Expires = end };
    }

    private static int? ParseCount(Option option, string text) => int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
        ? count
        : throw new FormatException($"{option.Name} is '{text}'; it must be a whole number, or none.");

    /// <summary>A row has it in milliseconds, as a positive 32-bit number.</summary>
    private static TimeSpan? ParseFresh(string text) => Durations.Parse(text) is { TotalMilliseconds: >= 1 and <= int.MaxValue } fresh
        ? fresh
        : throw new FormatException($"--fresh is {text}; it must be 1ms to 24d.");
}
