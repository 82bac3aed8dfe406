using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>A table in the services of an application: the host waits for its first load, and has a health check for it.</summary>
internal sealed class HostedTable<T>(IQuicksilverClient client, string keyspace, TableOptions<T> options, Func<bool> isInUse)
    : IHostedLifecycleService, IHealthCheck, IDisposable
{
    private readonly Lazy<LiveTable<T>> _table = new(() => LiveTable<T>.Start(client.Keyspace(keyspace), options));

    public static void Add(IServiceCollection services, string? clientKey, string keyspace, Action<TableOptions<T>>? configure)
    {
        var options = new TableOptions<T>();
        configure?.Invoke(options);
        options.ThrowIfUnusable();
        var name = options.NameIn(KeyspaceName.Parse(keyspace));
        var added = new TableName(typeof(T), name, (clientKey, keyspace, configure));
        var namesakes = services.Select(service => service.ImplementationInstance).OfType<TableName>().Where(other => other.Name == name).ToList();
        if (namesakes.Contains(added))
        {
            return;
        }

        if (namesakes.Exists(other => other.Type == typeof(T)))
        {
            throw new InvalidOperationException($"The table '{name}' was added with other options or another client. Give one of them another Name.");
        }

        // Health checks and metrics do not have the type, by which the services tell two tables apart.
        options.Name = namesakes.Count == 0 ? name : $"{name}:{namesakes.Count + 1}";
        if (!services.Any(service => service.ServiceType == typeof(IQuicksilverClient)))
        {
            throw new InvalidOperationException("A table needs a client. Call AddQuicksilverClient or AddQuicksilverReplica first.");
        }

        HostBinding.ReadersOf(services).ClaimCacheFile(options.CachePath);
        HostedTable<T> Find(IServiceProvider provider) => provider.GetRequiredKeyedService<HostedTable<T>>(name);
        services.AddSingleton(added);
        services.AddKeyedSingleton(name, (provider, _) =>
            new HostedTable<T>(ClientRegistration.Resolve(provider, clientKey), keyspace, options, () => IsInUse(services, name)));
        services.AddKeyedSingleton<ITable<T>, LiveTable<T>>(name, (provider, _) => Find(provider).Resolve());
        if (!services.Any(service => service.ServiceType == typeof(ITable<T>) && !service.IsKeyedService))
        {
            services.AddSingleton<ITable<T>>(ResolveOnly);
        }

        services.AddSingleton<IHostedService, HostedTable<T>>(Find);
        services.AddHealthChecks().Add(new($"quicksilver-table:{options.Name}", Find, HealthStatus.Degraded, ["quicksilver"]));
    }

    /// <summary>Before all other services start, because a silo or a web server then takes calls.</summary>
    public Task StartingAsync(CancellationToken cancellationToken) => isInUse() ? LoadAsync(cancellationToken) : Task.CompletedTask;

    /// <summary>For a host that does not call <see cref="StartingAsync"/>.</summary>
    public Task StartAsync(CancellationToken cancellationToken) => StartingAsync(cancellationToken);

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
        Task.FromResult(_table.IsValueCreated ? HealthOf(_table.Value) : HealthCheckResult.Healthy("The table is not in use."));

    public void Dispose()
    {
        if (_table.IsValueCreated)
        {
            _table.Value.Dispose();
        }
    }

    private static HealthCheckResult HealthOf(ITableStatus table) => table switch
    {
        { Problem: { } problem } => HealthCheckResult.Degraded($"Table '{table.Name}' is not current. {problem}"),
        { InvalidCount: > 0 } => HealthCheckResult.Degraded($"Table '{table.Name}' has {table.InvalidCount} invalid keys. The log names them."),
        _ => HealthCheckResult.Healthy($"Table '{table.Name}' has {table.Count} keys at revision {table.Revision}."),
    };

    /// <summary>False if a test has registered a fake in its place. The host then does not wait for a cluster.</summary>
    private static bool IsInUse(IServiceCollection services, string name)
    {
        var tables = services.Where(service => service.ServiceType == typeof(ITable<T>)).ToList();
        var isKeyedOurs = tables.FindLast(service => name.Equals(service.ServiceKey))?.KeyedImplementationFactory
            is Func<IServiceProvider, object?, LiveTable<T>>;
        var withoutKey = tables.FindLast(service => !service.IsKeyedService)?.ImplementationFactory;
        return isKeyedOurs
            && (tables.Count(service => service.IsKeyedService) > 1 || Equals(withoutKey, (Func<IServiceProvider, ITable<T>>)ResolveOnly));
    }

    private static ITable<T> ResolveOnly(IServiceProvider provider)
    {
        var names = provider.GetServices<TableName>().Where(table => table.Type == typeof(T)).Select(table => table.Name).ToList();
        return names is [var only]
            ? provider.GetRequiredKeyedService<ITable<T>>(only)
            : throw new InvalidOperationException(
                $"There are several tables of {typeof(T).Name}: {string.Join(", ", names)}. Choose one with [FromKeyedServices(\"{names[0]}\")].");
    }

    /// <summary>Blocks only for code that needs the table before the host starts, such as the constructor of a service, or YARP's routes.</summary>
    private LiveTable<T> Resolve()
    {
        LoadAsync(CancellationToken.None).GetAwaiter().GetResult();
        return _table.Value;
    }

    private async Task LoadAsync(CancellationToken cancellation)
    {
        if (client is IStartsEarly replica && !options.Optional)
        {
            await replica.EnsureStartedAsync().WaitAsync(cancellation).ConfigureAwait(false);
        }

        await _table.Value.WaitForStartAsync(cancellation).ConfigureAwait(false);
    }
}

/// <summary>Says that a table is registered.</summary>
/// <param name="Arguments">Equal if the same table is added again, for example by two libraries.</param>
internal sealed record TableName(Type Type, string Name, object Arguments);
