using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.FeatureManagement;
using Quicksilver.Client;
using Quicksilver.Configuration;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests.Readers;

/// <summary>
/// One application that follows a keyspace in every way: as settings, as flags, as a table at HTTP ports and as a table at gateways.
/// A second instance has the first three behind an <see cref="Http1Proxy"/>, so that both wait for the same timers side by side.
/// Each reader has one key, whose name is the version of the data. So a key that a reader fails to remove shows too.
/// </summary>
internal sealed class ReaderApp(IHost direct, IHost proxied, Http1Proxy proxy, string keyspace, LogLines log) : IAsyncDisposable
{
    private const string Http = "http";
    private const string Gateway = "gateway";

    private static readonly string[] s_tables = [Http, Gateway];

    public IQuicksilverClient Client => direct.Services.GetRequiredService<IQuicksilverClient>();

    public Http1Proxy Proxy => proxy;

    public LogLines Log => log;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>The transaction that replaces the data by another version.</summary>
    public static Mutation[] ChangeTo(string version) =>
    [
        Mutation.DeletePrefix("settings/"), Mutation.DeletePrefix("flags/"), Mutation.DeletePrefix("rows/"),
        .. KeysOf(version).Select(key => Mutation.Put(key, Value)),
    ];

    public static string[] KeysOf(string version) => [$"settings/Served/{version}", $"flags/{version}", $"rows/{version}"];

    public static string Value => """{"enabled":true}""";

    /// <param name="gateways">The connection string of the second table; null for none.</param>
    /// <param name="secured">Null for a cluster without TLS.</param>
    public static async Task<ReaderApp> StartAsync(
        string keyspace, string[] urls, string? gateways, (string Credentials, Http1Proxy.Tls Tls)? secured = null)
    {
        var (log, proxy) = (new LogLines(), await Http1Proxy.StartAsync(urls, tls: secured?.Tls));
        string At(string[] nodes) => $"Endpoint={string.Join(',', nodes)}{(secured is var (file, _) ? $";Credentials={file}" : "")}";
        var hosts = await Task.WhenAll(StartHostAsync(keyspace, At(urls), gateways, log), StartHostAsync(keyspace, At(proxy.Urls), null, log));
        return new(hosts[0], hosts[1], proxy, keyspace, log);
    }

    private static async Task<IHost> StartHostAsync(string keyspace, string endpoints, string? gateways, LogLines log)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:quicksilver", endpoints)]);
        builder.Logging.AddProvider(log).AddFilter("Microsoft", LogLevel.None).AddFilter("Orleans", LogLevel.None);
        AddTable(builder.AddQuicksilverClient(), Http);
        if (gateways is not null)
        {
            AddTable(builder.AddKeyedQuicksilverClient(Gateway, options => options.ConnectionString = gateways), Gateway);
        }

        // These block their thread until they have loaded.
        await Task.Factory.StartNew(
            () => builder.AddQuicksilverConfiguration(keyspace, options => Select(options, "settings/"))
                .AddQuicksilverFeatureManagement(keyspace, options => Select(options, "flags/")),
            Stop, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        var host = builder.Build();
        await host.StartAsync(Stop);
        return host;

        void AddTable(QuicksilverClientBuilder client, string name) =>
            client.AddTable<string>(keyspace, table => (table.Name, table.Prefix, table.StartTimeout) = (name, "rows/", Eventually.Deadline));

        static void Select(QuicksilverSourceOptions options, string prefix)
        {
            options.Prefixes.Add(prefix);
            options.StartTimeout = Eventually.Deadline;
        }
    }

    /// <summary>Waits until all readers serve a version, and are healthy.</summary>
    public Task ServesAsync(string version) => UntilAsync(
        $"healthy readers with '{version}'", all => all.TrueForAll(one => one.Version == version && one.Status == HealthStatus.Healthy));

    /// <summary>Waits until all readers are degraded and name a cause. None may serve another version meanwhile.</summary>
    public Task KeepsAsync(string version, string cause = "") => UntilAsync($"readers that are degraded by '{cause}'", all =>
    {
        Assert.All(all, one => Assert.Equal(version, one.Version));
        return all.TrueForAll(one => one.Status == HealthStatus.Degraded && one.Description.Contains(cause, StringComparison.Ordinal));
    });

    private Task UntilAsync(string what, Func<List<Reading>, bool> condition)
    {
        List<Reading> last = [];
        return Eventually.TrueAsync(
            async () =>
            {
                last = [.. await ReadAsync(direct, "direct"), .. await ReadAsync(proxied, "proxied")];
                Assert.DoesNotContain(last, one => one.Status == HealthStatus.Unhealthy);
                return condition(last);
            },
            what, Stop, found: () => $"\n{string.Join('\n', last)}\n{string.Join('\n', log.Lines.TakeLast(20))}");
    }

    private async Task<List<Reading>> ReadAsync(IHost host, string instance)
    {
        var services = host.Services;
        var features = services.GetRequiredService<IFeatureManager>();
        var flags = features.GetFeatureNamesAsync().Where(async (name, _) => await features.IsEnabledAsync(name));
        var served = s_tables.Where(name => services.GetKeyedService<ITable<string>>(name) is not null).ToDictionary(
            name => $"quicksilver-table:{name}",
            name => services.GetRequiredKeyedService<ITable<string>>(name).Current.Keys.Select(key => key["rows/".Length..]));
        served[$"quicksilver:{keyspace}"] = services.GetRequiredService<IConfiguration>().GetSection("Served").GetChildren().Select(one => one.Key);
        served[$"quicksilver:{keyspace}:2"] = await flags.ToListAsync(Stop);
        var report = await services.GetRequiredService<HealthCheckService>().CheckHealthAsync(check => served.ContainsKey(check.Name), Stop);
        return
        [
            .. from reader in served
               let health = report.Entries[reader.Key]
               select new Reading($"{instance} {reader.Key}", string.Join('+', reader.Value.Order()), health.Status, $"{health.Description}"),
        ];
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(EndAsync(direct), EndAsync(proxied));
        await proxy.DisposeAsync();

        static async Task EndAsync(IHost host)
        {
            await host.StopAsync(Stop);
            await ((IAsyncDisposable)host).DisposeAsync();
        }
    }

    /// <param name="Check">The instance, and the name of the reader's health check.</param>
    private sealed record Reading(string Check, string Version, HealthStatus Status, string Description);
}
