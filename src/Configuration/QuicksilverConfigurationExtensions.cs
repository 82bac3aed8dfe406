using Microsoft.Extensions.Configuration;
using Quicksilver.Configuration;
using Quicksilver.Core;

namespace Microsoft.Extensions.Hosting;

/// <summary>
/// Adds the keys of a keyspace as settings that change while the application runs. Loading blocks for up to
/// <see cref="QuicksilverSourceOptions.StartTimeout"/>, and throws <see cref="InvalidOperationException"/> with the cause if there is no valid state by then.
/// </summary>
public static class QuicksilverConfigurationExtensions
{
    /// <summary>Adds the settings, with logging and a health check.</summary>
    /// <param name="prefixes">As <see cref="QuicksilverSourceOptions.Prefixes"/>.</param>
    public static IHostApplicationBuilder AddQuicksilverConfiguration(this IHostApplicationBuilder builder, string keyspace, params string[] prefixes) =>
        builder.AddQuicksilverConfiguration(keyspace, options => Array.ForEach(prefixes, options.Prefixes.Add));

    /// <summary>Adds the settings, with logging and a health check.</summary>
    public static IHostApplicationBuilder AddQuicksilverConfiguration(
        this IHostApplicationBuilder builder, string keyspace, Action<QuicksilverConfigurationOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var source = Create(builder.Configuration, keyspace, configure);
        source.Plan.Host.IsExpected = true;
        HostedSource.Prepare(builder.Services, source.Plan);
        builder.Configuration.Add(source);
        HostedSource.Add(builder.Services, source.Plan, () => source.Follower!);
        return builder;
    }

    /// <summary>Adds the settings to a host of <c>Host.CreateDefaultBuilder</c>, with logging and a health check.</summary>
    /// <param name="prefixes">As <see cref="QuicksilverSourceOptions.Prefixes"/>.</param>
    public static IHostBuilder AddQuicksilverConfiguration(this IHostBuilder builder, string keyspace, params string[] prefixes) =>
        builder.AddQuicksilverConfiguration(keyspace, options => Array.ForEach(prefixes, options.Prefixes.Add));

    /// <summary>Adds the settings to a host of <c>Host.CreateDefaultBuilder</c>, with logging and a health check.</summary>
    public static IHostBuilder AddQuicksilverConfiguration(
        this IHostBuilder builder, string keyspace, Action<QuicksilverConfigurationOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        SettingsSource? source = null;
        return builder
            .ConfigureAppConfiguration((context, settings) =>
            {
                source = Create(settings, keyspace, configure);
                source.Plan.Host.IsExpected = true;
                source.Plan.Host.Readers = HostReaders.Of(context);
                settings.Add(source);
            })
            .ConfigureServices((context, services) =>
            {
                source!.Provider!.Earlier.Root = context.Configuration as IConfigurationRoot;
                HostedSource.Prepare(services, source.Plan);
                HostedSource.Add(services, source.Plan, () => source.Follower!);
            });
    }

    /// <summary>Adds the settings only. The connection string is taken from the sources that were added before.</summary>
    /// <param name="prefixes">As <see cref="QuicksilverSourceOptions.Prefixes"/>.</param>
    public static IConfigurationBuilder AddQuicksilverConfiguration(this IConfigurationBuilder builder, string keyspace, params string[] prefixes) =>
        builder.AddQuicksilverConfiguration(keyspace, options => Array.ForEach(prefixes, options.Prefixes.Add));

    /// <summary>Adds the settings only. The connection string is taken from the sources that were added before, unless the options have one.</summary>
    public static IConfigurationBuilder AddQuicksilverConfiguration(
        this IConfigurationBuilder builder, string keyspace, Action<QuicksilverConfigurationOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        UnboundSources.WarnInHosts();
        return builder.Add(Create(builder, keyspace, configure));
    }

    private static SettingsSource Create(IConfigurationBuilder builder, string keyspace, Action<QuicksilverConfigurationOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        var options = new QuicksilverConfigurationOptions();
        configure(options);
        return new(SourcePlan.Of(keyspace, options, builder), [.. options.Checks]);
    }
}
