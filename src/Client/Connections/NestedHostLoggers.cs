using Microsoft.Extensions.Logging;

namespace Quicksilver.Client;

/// <summary>
/// The application's loggers for the host of an Orleans client, with <c>Information</c> lowered to <c>Debug</c>: Orleans logs all
/// its options for each connection, about 100 lines. All that the host itself logs is lowered too. Its "Hosting failed to start" would
/// read as the failure of the application, and the link logs why a connection failed. The same holds for the provider of the cluster's
/// manifest, which logs an error when a client is stopped that had not finished its start.
/// </summary>
internal sealed class NestedHostLoggers(ILoggerFactory loggers) : ILoggerFactory
{
    public ILogger CreateLogger(string categoryName) => new Lowered(
        loggers.CreateLogger(categoryName),
        isOfHost: categoryName.StartsWith("Microsoft.Extensions.Hosting.", StringComparison.Ordinal)
            || categoryName == "Orleans.Runtime.ClientClusterManifestProvider");

    public void AddProvider(ILoggerProvider provider) => loggers.AddProvider(provider);

    public void Dispose()
    {
        // The application owns the inner factory.
    }

    private sealed class Lowered(ILogger logger, bool isOfHost) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => logger.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => logger.IsEnabled(Lower(logLevel));

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            logger.Log(Lower(logLevel), eventId, state, exception, formatter);

        private LogLevel Lower(LogLevel level) =>
            level == LogLevel.Information || (isOfHost && level is > LogLevel.Information and < LogLevel.None) ? LogLevel.Debug : level;
    }
}
