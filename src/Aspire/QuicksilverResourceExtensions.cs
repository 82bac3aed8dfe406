using System.Globalization;
using System.Reflection;
using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;
using Quicksilver.Aspire;
using Quicksilver.Core;

namespace Aspire.Hosting;

/// <summary>Adds Quicksilver to an app host.</summary>
public static class QuicksilverResourceExtensions
{
    private const string Loopback = "127.0.0.1";

    private static string Version =>
        typeof(QuicksilverResource).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')[0];

    /// <summary>
    /// Adds a hub of one node that is empty at each start of the app host. It runs the tool <c>Quicksilver.Orleans.Node</c> in the version of this package,
    /// from the NuGet sources of the app host's directory; <c>WithCommand</c> names another executable.
    /// When the app host is published, a secret parameter of the same name takes its place: the connection string of a cluster that
    /// you run.
    /// </summary>
    /// <param name="port">Of the HTTP API; null for a free one.</param>
    /// <param name="gatewayPort">For the .NET client and <c>qs</c>; null for a free one.</param>
    public static IResourceBuilder<QuicksilverResource> AddQuicksilver(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, int? port = null, int? gatewayPort = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var resource = new QuicksilverResource(name, builder.AppHostDirectory);
        if (builder.ExecutionContext.IsPublishMode)
        {
            // The hub stays out of the model. If it were only excluded, publishers would fail on each reference to it.
            resource.Published = builder.AddConnectionString(name, resource.ConnectionStringEnvironmentVariable).Resource;
            return builder.CreateResourceBuilder(resource);
        }

        var home = new NodeHome();
        var (http, gateway, silo, raft) = (port ?? home.Ports.Take(), gatewayPort ?? home.Ports.Take(), home.Ports.Take(), home.Ports.Take());

        // Made by a factory and resolved below, so that the container disposes of it when the app host ends.
        builder.Services.AddKeyedSingleton(resource, (_, _) => home);
        builder.Eventing.Subscribe<BeforeStartEvent>((start, _) =>
        {
            start.Services.GetRequiredKeyedService<NodeHome>(resource);
            return Task.CompletedTask;
        });

        // No proxies: a node tells its clients its own address.
        return builder.AddResource(resource)
            .WithHttpEndpoint(port: http, targetPort: http, name: "http", isProxied: false)
            .WithEndpoint(port: gateway, targetPort: gateway, scheme: "tcp", name: "gateway", isProxied: false)
            .WithEndpoint("http", endpoint => endpoint.TargetHost = Loopback)
            .WithEndpoint("gateway", endpoint => endpoint.TargetHost = Loopback)
            .WithArgs(context =>
            {
                if (resource.Command == QuicksilverResource.DefaultCommand)
                {
                    foreach (var argument in (string[])["tool", "exec", $"Quicksilver.Orleans.Node@{Version}", "--yes", "--"])
                    {
                        context.Args.Add(argument);
                    }
                }
            })
            .WithEnvironment("Quicksilver__Role", "hub")
            .WithEnvironment("Quicksilver__NodeId", "hub-0")
            .WithEnvironment("Quicksilver__DataDirectory", () => home.DataDirectory)
            .WithEnvironment("Quicksilver__Ports__Http", Text(http))
            .WithEnvironment("Quicksilver__Ports__Gateway", Text(gateway))
            .WithEnvironment("Quicksilver__Ports__Silo", Text(silo))
            .WithEnvironment("Quicksilver__Hub__Members", $"hub-0={Loopback}:" + Text(raft))
            .WithHttpHealthCheck("/healthz/ready", endpointName: "http")
            .OnResourceReady((hub, _, cancellation) => SeedAsync(hub, cancellation));
    }

    /// <summary>Creates a keyspace, and sets its first keys before the resources start that wait for the hub. Call it again for another file.</summary>
    /// <param name="seedFile">
    /// An appsettings.json, a .env file or a JSON object of flags only, relative to the app host's directory. It is read now,
    /// unless the app host is being published.
    /// </param>
    /// <param name="prefix">Is put before each key of the file, for example <c>base/</c>.</param>
    /// <exception cref="FormatException">The file is not valid.</exception>
    public static IResourceBuilder<QuicksilverResource> WithKeyspace(
        this IResourceBuilder<QuicksilverResource> builder, string name, string? seedFile = null, string prefix = "") =>
        Seed(builder, name, seedFile, prefix, SeedFile.Read);

    /// <summary>As <see cref="WithKeyspace"/>, with one key for each feature flag of a file.</summary>
    /// <param name="seedFile">An appsettings.json with the section <c>feature_management</c>, or a JSON object of flags by name.</param>
    /// <exception cref="FormatException">The file is not valid.</exception>
    public static IResourceBuilder<QuicksilverResource> WithFlags(
        this IResourceBuilder<QuicksilverResource> builder, string name, string seedFile, string prefix = "")
    {
        ArgumentException.ThrowIfNullOrEmpty(seedFile);
        return Seed(builder, name, seedFile, prefix, SeedFile.ReadFlags);
    }

    private static IResourceBuilder<QuicksilverResource> Seed(
        IResourceBuilder<QuicksilverResource> builder, string name, string? seedFile, string prefix,
        Func<string, List<KeyValuePair<string, string>>> read)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (builder.Resource.Published is not null)
        {
            return builder;
        }

        var keys = seedFile is null ? [] : read(Path.GetFullPath(seedFile, builder.ApplicationBuilder.AppHostDirectory));
        builder.Resource.Pending.Enqueue(new(name, [.. keys.Select(pair => KeyValuePair.Create(prefix + pair.Key, pair.Value))]));
        return builder;
    }

    private static async Task SeedAsync(QuicksilverResource hub, CancellationToken cancellation)
    {
        var address = new Uri(hub.HttpEndpoint.Url);
        using var node = new NodeHttp { Proxy = ProxyUse.Never }.Open(address, FixedToken.None);
        (node.BaseAddress, node.Timeout) = (address, TimeSpan.FromSeconds(100));
        while (hub.Pending.TryPeek(out var seed))
        {
            await seed.WriteAsync(node, cancellation);
            hub.Pending.Dequeue();
        }
    }

    private static string Text(int port) => port.ToString(CultureInfo.InvariantCulture);
}
