using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Microsoft.FeatureManagement;
using Orleans.Serialization;
using Quicksilver.Client;
using Quicksilver.Hosting;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: our registrations displace no service of the application. Method: compare a host's services before and after each
/// registration.
/// </summary>
public sealed class OwnServicesTests
{
    private static readonly Dictionary<string, Action<HostApplicationBuilder>> s_registrations = new()
    {
        ["settings"] = builder => builder.AddQuicksilverConfiguration("shop"),
        ["flags"] = builder => builder.AddQuicksilverFeatureManagement("flags").WithAttributes(_ => null),
        ["client"] = builder => builder.Services.AddQuicksilverClient(options => options.Gateways.Add("127.0.0.1:1")),
        ["table"] = builder => builder.AddQuicksilverClient().AddTable<string>("shop"),
        ["replica"] = builder => builder.Services.AddQuicksilverReplica(_ => { }),
    };

    /// <summary>Their consumers take all registrations, so one more displaces none.</summary>
    private static readonly Type[] s_lists =
    [
        typeof(IHostedService), typeof(IIncomingGrainCallFilter), typeof(IFeatureFilterMetadata), typeof(ITypeConverter),
        typeof(IConfigureOptions<>), typeof(IPostConfigureOptions<>), typeof(IValidateOptions<>),
    ];

    /// <summary>The flags wrap these, and still call what the application has registered.</summary>
    private static readonly Type[] s_wrapped =
        [typeof(IFeatureDefinitionProvider), typeof(IFeatureManager), typeof(IVariantFeatureManager)];

    public static TheoryData<string> Registrations => [.. s_registrations.Keys];

    [Theory]
    [MemberData(nameof(Registrations))]
    public void Each_service_that_the_application_has_registered_stays_in_use(string registration)
    {
        var probe = NewBuilder();
        s_registrations[registration](probe);
        var builder = NewBuilder();
        var own = probe.Services.Select(service => service.ServiceType).Distinct().Where(CanBeDisplaced)
            .Select(type => ServiceDescriptor.Singleton(type, _ => throw new InvalidOperationException("The test builds no host.")))
            .ToList();
        builder.Services.Add(own);

        s_registrations[registration](builder);

        Assert.NotEmpty(own);
        Assert.All(own, service => Assert.Same(
            service, builder.Services.Last(other => other.ServiceType == service.ServiceType && !other.IsKeyedService)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_session_manager_of_the_application_decides(bool isRegisteredFirst)
    {
        var builder = NewBuilder();
        builder.Configuration["FeatureManagement:beta"] = "false";
        if (isRegisteredFirst)
        {
            builder.Services.AddFeatureManagement().AddSessionManager<Choices>();
        }

        builder.AddQuicksilverFeatureManagement("flags");
        builder.Services.TryAddSingleton<ISessionManager, Choices>();
        using var host = builder.Build();

        await host.Services.GetRequiredService<ISessionManager>().SetAsync("beta", true);

        Assert.True(await host.Services.GetRequiredService<IFeatureManager>().IsEnabledAsync("beta"));
    }

    private static bool CanBeDisplaced(Type type) =>
        !type.Namespace!.StartsWith("Quicksilver", StringComparison.Ordinal)
        && !s_lists.Contains(type.IsGenericType ? type.GetGenericTypeDefinition() : type)
        && !s_wrapped.Contains(type);

    private static HostApplicationBuilder NewBuilder()
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:quicksilver", "none")]);
        return builder;
    }

    private sealed class Choices : ISessionManager
    {
        private readonly ConcurrentDictionary<string, bool?> _chosen = new();

        public Task<bool?> GetAsync(string featureName) => Task.FromResult(_chosen.GetValueOrDefault(featureName));

        public Task SetAsync(string featureName, bool enabled) => Task.FromResult(_chosen[featureName] = enabled);
    }
}
