using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>A started host, with what it logged.</summary>
internal sealed class App : IDisposable
{
    private readonly ConcurrentQueue<string> _lines = new();
    private readonly IHost _host;
    private int _reloads;

    public App(string connection, Action<HostApplicationBuilder> add)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:quicksilver", connection)]);
        builder.Logging.AddProvider(new Lines(_lines)).AddFilter("Microsoft.Extensions.Diagnostics", LogLevel.None);
        add(builder);
        _host = builder.Build();
        _host.Start();
        ChangeToken.OnChange(Settings.GetReloadToken, () => Interlocked.Increment(ref _reloads));
    }

    public App(string connection, string keyspace, Action<QuicksilverConfigurationOptions>? configure = null)
        : this(connection, builder => builder.AddQuicksilverConfiguration(keyspace, options =>
        {
            options.StartTimeout = Eventually.Deadline;
            configure?.Invoke(options);
        }))
    {
    }

    public IConfiguration Settings => Get<IConfiguration>();

    public int Reloads => Volatile.Read(ref _reloads);

    public string Log => string.Join('\n', _lines);

    public T Get<T>()
        where T : notnull => _host.Services.GetRequiredService<T>();

    public Task UntilAsync(Func<bool> condition) => Eventually.TrueAsync(condition, "the application", TestContext.Current.CancellationToken, found: () => Log);

    public Task HasAsync(string setting, string? value) => UntilAsync(() => Settings[setting] == value);

    public Task IsAsync(HealthStatus status, string text = "") => Eventually.TrueAsync(
        async () => (await Get<HealthCheckService>().CheckHealthAsync()).Entries.Values.Single() is var entry && entry.Status == status && entry.Description!.Contains(text),
        $"{status}: {text}", TestContext.Current.CancellationToken, found: () => Log);

    public void Dispose() => _host.Dispose();

    internal sealed class Lines(ConcurrentQueue<string> lines) : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            lines.Enqueue($"{formatter(state, exception)}{exception}");

        public void Dispose()
        {
        }
    }
}
