using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quicksilver.Client;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>A way in which a host reads a keyspace.</summary>
public enum ReaderPart
{
    Get,
    Watch,
    Table,

    /// <summary>Its client has two gateways, and so a second client for tables.</summary>
    TableOfTwoNodes,
    Settings,
    Flags,
}

/// <summary>Adds readers with a short period of reports to a host.</summary>
internal static class ReaderApp
{
    public static readonly TimeSpan Period = TimeSpan.FromMilliseconds(200);

    public static QuicksilverClientBuilder AddClient(this HostApplicationBuilder builder, string key, string connection) =>
        builder.AddKeyedQuicksilverClient(
            key, options => (options.ConnectionString, options.ReportPeriod, options.Deadline) = (connection, Period, Eventually.Deadline));

    public static QuicksilverClientBuilder AddNumbers(
        this QuicksilverClientBuilder client, string keyspace, Action<TableOptions<int>>? configure = null) =>
        client.AddTable<int>(keyspace, options =>
        {
            options.StartTimeout = Eventually.Deadline;
            configure?.Invoke(options);
        });

    public static Action<QuicksilverSourceOptions> Source(string connection, string prefix) => options =>
    {
        (options.ConnectionString, options.ReportPeriod, options.StartTimeout) = (connection, Period, Eventually.Deadline);
        options.Prefixes.Add(prefix);
    };

    public static IKeyspace Keyspace(this App app, string client, string name) =>
        app.Get<IServiceProvider>().GetRequiredKeyedService<IQuicksilverClient>(client).Keyspace(name);
}
