using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Quicksilver.Client;

namespace Quicksilver.Core;

/// <summary>One client in the services of an application, and where its options come from.</summary>
/// <param name="key">Null for the client without a key.</param>
internal sealed class ClientRegistration(IServiceCollection services, string? key)
{
    private readonly List<Action<QuicksilverClientOptions>> _steps = [];

    /// <summary>Of further calls without the configuration. They may repeat the client's addresses and identity, but not change them.</summary>
    private readonly List<Action<QuicksilverClientOptions>> _repeats = [];

    /// <summary>The options of each container, by one of its singletons. A keyed service would not work in every container.</summary>
    private readonly ConditionalWeakTable<ReportingHost, QuicksilverClientOptions> _options = [];
    private ServiceDescriptor? _descriptor;

    /// <summary>Null if no call has passed one. Only the connection string is read then, from the services.</summary>
    private IConfiguration? _configuration;

    /// <summary>False if the application has replaced the client, as its tests may.</summary>
    private bool IsInUse => FindClient(services, key) == _descriptor;

    public static void Add(IServiceCollection services, string? key, IConfiguration? configuration, Action<QuicksilverClientOptions>? configure)
    {
        services.TryAddSingleton(TimeProvider.System);
        services.AddLogging();
        services.AddReportingHost();
        var existing = FindClient(services, key);
        var registration = existing is null
            ? new ClientRegistration(services, key).Register()
            : services.Select(service => service.ImplementationInstance).OfType<ClientRegistration>()
                .FirstOrDefault(one => one._descriptor == existing);
        if (registration is null)
        {
            // The application has registered a client of its own, or an embedded replica.
            return;
        }

        registration._configuration ??= configuration;
        if (configure is not null)
        {
            (existing is not null && registration._configuration is null ? registration._repeats : registration._steps).Add(configure);
        }
    }

    public static IQuicksilverClient Resolve(IServiceProvider provider, string? key) =>
        key is null ? provider.GetRequiredService<IQuicksilverClient>() : provider.GetRequiredKeyedService<IQuicksilverClient>(key);

    private static ServiceDescriptor? FindClient(IServiceCollection services, string? key) =>
        services.LastOrDefault(service => service.ServiceType == typeof(IQuicksilverClient) && Equals(service.ServiceKey, key));

    private void AddHealthCheck()
    {
        var name = key is null ? "quicksilver-client" : $"quicksilver-client:{key}";
        services.AddHealthChecks().Services.AddOptions<HealthCheckServiceOptions>().Configure<IServiceProvider>((checks, provider) =>
        {
            if (IsInUse && !OptionsIn(provider).DisableHealthChecks)
            {
                checks.Registrations.Add(new(name, all => new ClientHealthCheck(Resolve(all, key)), HealthStatus.Degraded, ["quicksilver"]));
            }
        });
    }

    private ClientRegistration Register()
    {
        _descriptor = key is null
            ? ServiceDescriptor.Singleton<IQuicksilverClient>(Create)
            : ServiceDescriptor.KeyedSingleton<IQuicksilverClient>(key, (provider, _) => Create(provider));
        services.Add(_descriptor);
        services.AddSingleton(this);
        services.AddSingleton<IHostedService, StartCheck>(provider => new(() => Check(provider)));
        AddHealthCheck();
        OrleansTransport.Current?.AddTo(services);
        return this;
    }

    private QuicksilverClient Create(IServiceProvider provider) =>
        new(OptionsIn(provider), provider.GetRequiredService<TimeProvider>(), provider.GetRequiredService<ILoggerFactory>());

    /// <summary>Invalid options stop the start of the host.</summary>
    private void Check(IServiceProvider provider)
    {
        if (IsInUse)
        {
            Resolve(provider, key);
        }
    }

    private QuicksilverClientOptions OptionsIn(IServiceProvider provider) =>
        _options.GetValue(provider.GetRequiredService<ReportingHost>(), _ => ReadOptions(provider));

    private QuicksilverClientOptions ReadOptions(IServiceProvider provider)
    {
        var options = new QuicksilverClientOptions
        {
            Host = provider.GetRequiredService<ReportingHost>(), Meters = provider.GetService<IMeterFactory>(), Name = key,
        };
        var settings = ClientSettings.WithoutKeyspaces(_configuration ?? provider.GetService<IConfiguration>());
        var connection = settings.GetConnectionString(key ?? ConnectionSettings.Name) is { Length: > 0 } text ? text : null;
        if (_configuration is not null)
        {
            ClientSettings.Bind(settings.GetSection(key is null ? "Quicksilver:Client" : $"Quicksilver:Clients:{key}"), options);
        }

        var configured = options.ConnectionString = connection ?? options.ConnectionString;
        var hadGateways = options.Gateways.Count > 0;
        _steps.ForEach(step => step(options));
        ApplyOptionsPattern(provider, options);
        if (options.Gateways.Count == 0)
        {
            // The empty string is reported as missing. The default gateway could be that of another cluster.
            options.ConnectionString ??= configured ?? "";
        }
        else if (!hadGateways && options.ConnectionString == configured)
        {
            options.ConnectionString = null;
        }

        _repeats.ForEach(step => Repeat(step, options));
        return options;
    }

    /// <summary>The step runs without the first call's addresses and identity, so that what it names itself can be compared with them.</summary>
    private static void Repeat(Action<QuicksilverClientOptions> step, QuicksilverClientOptions options)
    {
        var (connection, gateways, identity) = (options.ConnectionString, options.Gateways.ToList(), ClientIdentity.Of(options));
        var first = NamedBy(options);
        options.ConnectionString = null;
        options.Gateways.Clear();
        default(ClientIdentity).SetIn(options);
        step(options);
        var later = NamedBy(options);
        if (!later.Addresses.IsSubsetOf(first.Addresses))
        {
            throw new InvalidOperationException(
                $"AddQuicksilverClient was called for {string.Join(',', first.Addresses)}, and again for {string.Join(',', later.Addresses)}. "
                + "Remove one of the addresses. For a second cluster, call AddKeyedQuicksilverClient.");
        }

        if (later.Identity != default && later.Identity != first.Identity)
        {
            throw new InvalidOperationException(
                "AddQuicksilverClient was called twice, with different identities. Set the identity only in the first call. "
                + "For a second identity, call AddKeyedQuicksilverClient.");
        }

        options.ConnectionString = connection;
        options.Gateways.Clear();
        gateways.ForEach(options.Gateways.Add);
        identity.SetIn(options);
    }

    /// <summary>What the options name, directly or in their connection string. They need not be complete.</summary>
    private static (SortedSet<string> Addresses, ClientIdentity Identity) NamedBy(QuicksilverClientOptions options)
    {
        static string HostAndPort(string address) =>
            address.Contains("://", StringComparison.Ordinal) && Uri.TryCreate(address, UriKind.Absolute, out var url) ? $"{url.Host}:{url.Port}" : address;

        var text = options.ConnectionString is null ? null : ConnectionSettings.ParseAny(options.ConnectionString);
        string[] inText = text is null ? []
            : text.IsNone ? [ConnectionSettings.None]
            : [.. text.Gateways, .. text.Endpoints.Select(url => url.AbsoluteUri)];
        var identity = new ClientIdentity(
            options.Certificate ?? text?.Certificate, options.Credentials ?? text?.Credentials, options.Secret ?? text?.Secret,
            options.TokenFile ?? text?.Token, options.Principal ?? text?.Principal, options.TokenCallback);
        return (new(options.Gateways.Concat(inText).Select(HostAndPort), StringComparer.OrdinalIgnoreCase), identity);
    }

    /// <summary>Lets <c>services.Configure</c> set options that need other services, such as a token callback.</summary>
    private void ApplyOptionsPattern(IServiceProvider provider, QuicksilverClientOptions options) =>
        new StartedFactory(options, provider).Create(key ?? Options.DefaultName);

    private readonly record struct ClientIdentity(
        string? Certificate, string? Credentials, string? Secret, string? TokenFile, string? Principal,
        Func<CancellationToken, ValueTask<string>>? TokenCallback)
    {
        public static ClientIdentity Of(QuicksilverClientOptions options) =>
            new(options.Certificate, options.Credentials, options.Secret, options.TokenFile, options.Principal, options.TokenCallback);

        public void SetIn(QuicksilverClientOptions options) =>
            (options.Certificate, options.Credentials, options.Secret, options.TokenFile, options.Principal, options.TokenCallback) = this;
    }

    private sealed class StartedFactory(QuicksilverClientOptions start, IServiceProvider provider) : OptionsFactory<QuicksilverClientOptions>(
        provider.GetServices<IConfigureOptions<QuicksilverClientOptions>>(),
        provider.GetServices<IPostConfigureOptions<QuicksilverClientOptions>>(),
        provider.GetServices<IValidateOptions<QuicksilverClientOptions>>())
    {
        protected override QuicksilverClientOptions CreateInstance(string name) => start;
    }

    private sealed class StartCheck(Action check) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken)
        {
            check();
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
