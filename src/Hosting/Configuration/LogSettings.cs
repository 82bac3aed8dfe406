using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;

namespace Quicksilver.Hosting;

/// <summary>What a node logs and in which form: its defaults, and over them .NET's standard section <c>Logging</c>.</summary>
internal static class LogSettings
{
    public const string SectionName = "Logging";

    private static readonly string[] Formatters = [ConsoleFormatterNames.Simple, ConsoleFormatterNames.Json, ConsoleFormatterNames.Systemd];

    /// <summary>Throws <see cref="ConfigurationException"/> for what the library would ignore, or fail on without the key.</summary>
    public static void Check(IConfiguration configuration)
    {
        var section = configuration.GetSection(SectionName);
        foreach (var (key, value) in section.AsEnumerable().Where(setting => !string.IsNullOrEmpty(setting.Value)))
        {
            var parts = key.ToUpperInvariant().Split(':');
            var fix = parts switch
            {
                [_] or [_, "LOGLEVEL"] => $"set the level of a category, such as {SectionName}:LogLevel:Default.",
                [_, "LOGLEVEL", ..] or [_, _, "LOGLEVEL", _, ..] when !Enum.TryParse<LogLevel>(value, ignoreCase: true, out _) => "use Trace, Debug, Information, Warning, Error, Critical or None.",
                [_, "LOGLEVEL", ..] or [_, _, "LOGLEVEL", _, ..] when key.Count('*') > 1 => "a category can have one '*' at most.",
                [_, "CONSOLE", "FORMATTERNAME"] when !Formatters.Contains(value, StringComparer.OrdinalIgnoreCase) => "use simple, json or systemd.",
                _ => null,
            };
            if (fix is not null)
            {
                throw new ConfigurationException(key, value, fix);
            }
        }

        try
        {
            if (section.Exists())
            {
                LoggerFactory.Create(logging => Configure(logging, configuration, CancellationToken.None)).Dispose();
            }
        }
        catch (Exception e) when (e is InvalidOperationException or ArgumentException or System.Reflection.TargetInvocationException)
        {
            throw new ConfigurationException(SectionName, "...", e.Message);
        }
    }

    /// <param name="stop">From there on the libraries report as failed what was only interrupted. What of a stop fails, we say ourselves.</param>
    public static void Configure(ILoggingBuilder logging, IConfiguration configuration, CancellationToken stop)
    {
        // Before the console is added, whose section then overrides them.
        logging.Services.Configure(static (ConsoleLoggerOptions o) => (o.FormatterName, o.LogToStandardErrorThreshold) = (ConsoleFormatterNames.Simple, LogLevel.Trace));
        logging.Services.Configure(static (SimpleConsoleFormatterOptions o) =>
            (o.SingleLine, o.UseUtcTimestamp, o.TimestampFormat, o.ColorBehavior) = (true, true, "yyyy-MM-dd'T'HH:mm:ss.fff'Z' ", LoggerColorBehavior.Disabled));
        logging.Services.Configure(static (JsonConsoleFormatterOptions o) => (o.UseUtcTimestamp, o.TimestampFormat) = (true, "yyyy-MM-dd'T'HH:mm:ss.fff'Z'"));
        QueuedConsole.AddTo(logging);

        // The library lets the longest category win, so a default of ours would defeat a shorter one of the operator.
        var named = configuration.GetSection($"{SectionName}:LogLevel").GetChildren().Where(level => !string.IsNullOrEmpty(level.Value)).Select(level => level.Key.TrimEnd('*')).ToList();
        var hasDefault = named.Contains("Default", StringComparer.OrdinalIgnoreCase);
        void AddDefault(string category, LogLevel least, bool endsAtStop = false, bool yieldsToDefault = true)
        {
            if (!(hasDefault && yieldsToDefault) && !named.Exists(name => category.StartsWith(name, StringComparison.OrdinalIgnoreCase)))
            {
                logging.AddFilter(category, level => level >= least && !(endsAtStop && stop.IsCancellationRequested));
            }
        }

        logging.SetMinimumLevel(LogLevel.Warning);
        AddDefault("Quicksilver", LogLevel.Information);
        AddDefault("Quicksilver.Grains.NodeService", LogLevel.Warning);

        // What the two libraries warn of is either said by our own state changes, or said once per round.
        AddDefault("DotNext", LogLevel.Error);
        AddDefault("Orleans", LogLevel.Error, endsAtStop: true);

        // Tells of each retry inside of Orleans.
        AddDefault("Polly", LogLevel.Error, endsAtStop: true);
        AddDefault("Microsoft.Extensions.Hosting", LogLevel.Warning, endsAtStop: true);

        // Logs the path of each request, and so keys: only for an operator who names it.
        AddDefault("Microsoft.AspNetCore", LogLevel.Warning, yieldsToDefault: false);
        if (!Telemetry.NeedsRequestTraces)
        {
            // While this category is on at any level, the web server starts an Activity and a scope for each request.
            AddDefault("Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.None, yieldsToDefault: false);
        }

        logging.AddConfiguration(configuration.GetSection(SectionName));
    }
}
