using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace Quicksilver.Hosting;

/// <summary>
/// Removes <c>token=SECRET</c> from what the web server logs. At <c>Information</c> it logs each URL before any middleware runs,
/// and at <c>Debug</c> the request lines that it cannot parse. Its metrics and our traces have no URLs.
/// </summary>
internal sealed partial class TokenRedaction(LoggerFactory loggers) : ILoggerFactory
{
    public static void AddTo(IServiceCollection services) =>
        services.AddSingleton<LoggerFactory>().Replace(ServiceDescriptor.Singleton<ILoggerFactory, TokenRedaction>());

    public ILogger CreateLogger(string categoryName)
    {
        var logger = loggers.CreateLogger(categoryName);
        return categoryName.StartsWith("Microsoft.AspNetCore", StringComparison.Ordinal) ? new Redacting(logger) : logger;
    }

    public void AddProvider(ILoggerProvider provider) => loggers.AddProvider(provider);

    public void Dispose()
    {
        // The services dispose the inner factory.
    }

    [GeneratedRegex(@"token=[^&\s']+", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Token();

    private sealed class Redacting(ILogger logger) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => logger.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => logger.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (!logger.IsEnabled(logLevel))
            {
                return;
            }

            var text = $"{formatter(state, exception)} {exception}".TrimEnd();
            if (Token().IsMatch(text))
            {
                // As plain text: the fields of the state and the exception have the URL too.
                logger.Log(logLevel, eventId, Token().Replace(text, "token=REDACTED"), null, static (line, _) => line);
            }
            else
            {
                logger.Log(logLevel, eventId, state, exception, formatter);
            }
        }
    }
}
