using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.FileProviders;
using Microsoft.Extensions.Hosting;

namespace Quicksilver.Configuration;

/// <summary>
/// Finds the configuration that a test will add. <c>WebApplicationFactory</c> holds its callbacks back until the application calls
/// <c>Build</c>, when the keyspaces are already loaded. It then applies them to the builder that the diagnostic event
/// <c>HostBuilding</c> carries. This raises the event early, with a builder that only records. See
/// docs/internals/design/test-hosts.md.
/// </summary>
internal sealed class TestHostPreview : IHostBuilder
{
    private const string EventName = "HostBuilding";

    private readonly List<Action<HostBuilderContext, IConfigurationBuilder>> _ofHost = [];
    private readonly List<Action<HostBuilderContext, IConfigurationBuilder>> _ofApplication = [];

    /// <summary>False in production, where monitoring agents may listen to the same event.</summary>
    public static bool IsFactoryLoaded => Array.Exists(
        AppDomain.CurrentDomain.GetAssemblies(),
        assembly => assembly.FullName?.StartsWith("Microsoft.AspNetCore.Mvc.Testing,", StringComparison.Ordinal) == true);

    public IDictionary<object, object> Properties { get; } = new Dictionary<object, object>();

    /// <summary>The sources that the test will add, not loaded yet. Null unless a factory is starting the calling application.</summary>
    /// <param name="properties">Of the application's configuration builder; they have the base path of files.</param>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "The factory casts the builder, and reads no property by name.")]
    public static IConfigurationBuilder? Run(IConfiguration current, IDictionary<string, object> properties)
    {
        if (!IsFactoryLoaded)
        {
            return null;
        }

        // A factory subscribes only within the asynchronous flow of the entry point that it has called.
        var preview = new TestHostPreview();
        using (var listener = new DiagnosticListener("Microsoft.Extensions.Hosting"))
        {
            listener.Write(EventName, preview);
        }

        return preview._ofHost.Count + preview._ofApplication.Count == 0 ? null : preview.Collect(current, properties);
    }

    private ConfigurationBuilder Collect(IConfiguration current, IDictionary<string, object> properties)
    {
        var sources = new ConfigurationBuilder();
        foreach (var (name, value) in properties)
        {
            sources.Properties[name] = value;
        }

        // For callbacks that read the configuration so far.
        var soFar = new ChainedConfigurationSource { Configuration = current };
        sources.Add(soFar);
        var environment = new PreviewEnvironment(current, properties);
        var context = new HostBuilderContext(Properties) { Configuration = current, HostingEnvironment = environment };
        foreach (var configure in _ofHost.Concat(_ofApplication))
        {
            try
            {
                configure(context, sources);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                // Build calls it again and reports its failure. If it works there and changes the connection string, the host does
                // not start.
            }
        }

        sources.Sources.Remove(soFar);
        return sources;
    }

    public IHostBuilder ConfigureHostConfiguration(Action<IConfigurationBuilder> configureDelegate)
    {
        _ofHost.Add((_, builder) => configureDelegate(builder));
        return this;
    }

    public IHostBuilder ConfigureAppConfiguration(Action<HostBuilderContext, IConfigurationBuilder> configureDelegate)
    {
        _ofApplication.Add(configureDelegate);
        return this;
    }

    public IHostBuilder ConfigureServices(Action<HostBuilderContext, IServiceCollection> configureDelegate) => this;

    public IHostBuilder ConfigureContainer<TContainerBuilder>(Action<HostBuilderContext, TContainerBuilder> configureDelegate) => this;

    public IHostBuilder UseServiceProviderFactory<TContainerBuilder>(IServiceProviderFactory<TContainerBuilder> factory)
        where TContainerBuilder : notnull => this;

    public IHostBuilder UseServiceProviderFactory<TContainerBuilder>(
        Func<HostBuilderContext, IServiceProviderFactory<TContainerBuilder>> factory)
        where TContainerBuilder : notnull => this;

    public IHost Build() => throw new NotSupportedException("This builder only records the configuration of a test.");

    private sealed class PreviewEnvironment(IConfiguration current, IDictionary<string, object> properties) : IHostEnvironment
    {
        public string EnvironmentName { get; set; } = current[HostDefaults.EnvironmentKey] ?? Environments.Production;

        public string ApplicationName { get; set; } = current[HostDefaults.ApplicationKey] ?? "";

        public string ContentRootPath { get; set; } =
            Path.GetFullPath(current[HostDefaults.ContentRootKey] ?? ".", AppContext.BaseDirectory);

        public IFileProvider ContentRootFileProvider { get; set; } =
            properties.Values.OfType<IFileProvider>().FirstOrDefault() ?? new NullFileProvider();
    }
}
