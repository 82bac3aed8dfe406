using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Quicksilver.Model;

/// <summary>
/// Counts the circuits of Blazor Server that crash. Blazor publishes that only in its log: no metric or activity has an exception in the
/// markup of a component.
/// </summary>
internal sealed class CircuitCrashLog(ReportingHost host) : ILoggerProvider, ILogger
{
    private const string Circuits = "Microsoft.AspNetCore.Components.Server.Circuits";

    /// <summary>Other applications get no provider, because each one adds to the cost of a scope of the log.</summary>
    public static bool IsNeededBy(IServiceCollection services) => services.Any(service => service.ServiceType.Namespace == Circuits);

    public ILogger CreateLogger(string categoryName) => categoryName == $"{Circuits}.CircuitHost" ? this : NullLogger.Instance;

    public bool IsEnabled(LogLevel logLevel) => logLevel == LogLevel.Error && host.Counters.Length > 0;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (eventId.Name == "CircuitUnhandledException")
        {
            foreach (var counter in host.Counters)
            {
                counter.Find(HubCallCounter.Circuits).Count(RequestOutcome.Failed, TimeSpan.Zero);
            }
        }
    }

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public void Dispose()
    {
    }
}
