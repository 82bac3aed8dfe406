using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Console;
using Microsoft.Extensions.Options;
using Quicksilver.Core;

namespace Quicksilver.Hosting;

/// <summary>
/// .NET's console logger with its formatters and settings, but behind the <see cref="LogQueue"/>. The library's own queue either blocks
/// its callers, or drops lines without a count that a metric or the audit trail could read.
/// </summary>
[ProviderAlias("Console")]
internal sealed partial class QueuedConsole(IOptions<ConsoleLoggerOptions> options, IEnumerable<ConsoleFormatter> formatters, LogQueue queue)
    : ILoggerProvider, ISupportExternalScope
{
    /// <summary>Stands for a <c>MaxQueueLength</c> that the operator has not set.</summary>
    private const int NoLength = int.MaxValue;

    private readonly ConsoleFormatter _formatter =
        formatters.FirstOrDefault(formatter => formatter.Name.Equals(options.Value.FormatterName, StringComparison.OrdinalIgnoreCase))
        ?? formatters.First(formatter => formatter.Name == ConsoleFormatterNames.Simple);

    private readonly LogLevel _firstOfErrors = options.Value.LogToStandardErrorThreshold;
    private IExternalScopeProvider? _scopes;

    public static void AddTo(ILoggingBuilder logging)
    {
        // Before the console is added, whose section then overrides them.
        logging.Services.Configure(static (ConsoleLoggerOptions console) =>
            (console.MaxQueueLength, console.QueueFullMode) = (NoLength, ConsoleLoggerQueueFullMode.DropWrite));
        logging.AddConsole();
        logging.Services.Remove(logging.Services.Single(service => service.ImplementationType == typeof(ConsoleLoggerProvider)));
        logging.Services.AddSingleton<ILoggerProvider>(services =>
        {
            var console = services.GetRequiredService<IOptions<ConsoleLoggerOptions>>();
            var lines = services.GetService<LogQueue>() ?? LogQueue.OfProcess;
            lines.MaxLines = console.Value.MaxQueueLength == NoLength ? null : console.Value.MaxQueueLength;
            lines.WaitsIfFull = console.Value.QueueFullMode == ConsoleLoggerQueueFullMode.Wait;
            return new QueuedConsole(console, services.GetServices<ConsoleFormatter>(), lines);
        });
    }

    public ILogger CreateLogger(string categoryName) => new Logger(this, categoryName);

    public void SetScopeProvider(IExternalScopeProvider scopeProvider) => _scopes = scopeProvider;

    public void Dispose()
    {
        // The queue belongs to the process, which flushes it at its exit.
    }

    private void Write<TState>(in LogEntry<TState> entry)
    {
        if (queue.TakeDropped() is > 0 and var dropped)
        {
            LogDropped(CreateLogger(typeof(LogQueue).FullName!), dropped);
        }

        using var text = new StringWriter(CultureInfo.InvariantCulture);
        var format = entry.Formatter;
        _formatter.Write(
            new LogEntry<TState>(
                entry.LogLevel, entry.Category, entry.EventId, entry.State, entry.Exception,
                (state, exception) => Terminal.Lines(format(state, exception))),
            _scopes, text);
        var (stream, journal) = entry.LogLevel >= _firstOfErrors ? (Console.Error, Journal.Errors) : (Console.Out, Journal.Output);
        var hasPriority = _formatter.Name == ConsoleFormatterNames.Systemd;
        queue.Offer(stream, hasPriority ? text.ToString() : journal.Mark(entry.LogLevel, text.ToString()));
    }

    [LoggerMessage(1, LogLevel.Warning, "{Count} log lines were dropped, because standard error did not take them. Check the program or the disk that receives the log")]
    private static partial void LogDropped(ILogger logger, long count);

    private sealed class Logger(QueuedConsole console, string category) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => console._scopes?.Push(state);

        public bool IsEnabled(LogLevel logLevel) => logLevel != LogLevel.None;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            console.Write(new LogEntry<TState>(logLevel, category, eventId, state, exception, formatter));
    }
}
