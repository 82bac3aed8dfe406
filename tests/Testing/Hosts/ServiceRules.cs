using System.Globalization;

namespace Quicksilver.Testing.Hosts;

/// <summary>When systemd starts a process again that has ended by itself.</summary>
/// <param name="Final">Exit codes after which it does not.</param>
/// <param name="Burst">Most starts within <paramref name="Interval"/>.</param>
public sealed record ServiceRules(TimeSpan Delay, IReadOnlySet<int> Final, int Burst, TimeSpan Interval)
{
    /// <summary>The rules of the unit that operators install.</summary>
    public static ServiceRules OfUnit()
    {
        var unit = File.ReadLines(Repository.PathOf("infra", "systemd", "quicksilver@.service"))
            .Select(line => line.Split('=', 2)).Where(parts => parts.Length == 2).ToLookup(parts => parts[0], parts => parts[1]);
        if (unit["Restart"].Single() != "on-failure")
        {
            throw new NotSupportedException($"The unit has Restart={unit["Restart"].Single()}; this supervisor knows on-failure only.");
        }

        return new(
            Time(unit["RestartSec"].Single()),
            unit["RestartPreventExitStatus"].SelectMany(codes => codes.Split(' ')).Select(Number).ToHashSet(),
            Number(unit["StartLimitBurst"].SingleOrDefault("5")), Time(unit["StartLimitIntervalSec"].Single()));
    }

    /// <summary>Why a process is not started again; null if it is.</summary>
    /// <param name="starts">How long ago each of its starts was.</param>
    public string? WhyNoRestart(int code, IEnumerable<TimeSpan> starts) =>
        code == 0 || Final.Contains(code) ? $"no restart after exit code {code}"
        : starts.Count(ago => ago + Delay < Interval) >= Burst ? $"the limit of {Burst} starts is reached"
        : null;

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static TimeSpan Time(string text) => text.EndsWith("min", StringComparison.Ordinal)
        ? TimeSpan.FromMinutes(Number(text[..^3]))
        : TimeSpan.FromSeconds(Number(text.TrimEnd('s')));
}
