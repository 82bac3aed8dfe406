using Yarp.ReverseProxy.Configuration;

namespace Quicksilver.Samples.Shop;

/// <summary>YARP only logs settings that it rejects, and then cannot start with them. This makes them stop a staged rollout.</summary>
internal sealed class ProxyCheck(IConfiguration configuration) : IConfigChangeListener
{
    /// <summary>Throws for a value of the wrong type, such as a timeout of "soon". YARP tells no listener of those.</summary>
    public static IProxyConfig Read(IConfiguration section)
    {
        using var services = new ServiceCollection().AddLogging().AddReverseProxy().LoadFromConfig(section).Services.BuildServiceProvider();
        return services.GetRequiredService<IProxyConfigProvider>().GetConfig();
    }

    public void ConfigurationApplyingFailed(IReadOnlyList<IProxyConfig> proxyConfigs, Exception exception) => Reject();

    public void ConfigurationLoadingFailed(IProxyConfigProvider configProvider, Exception exception) => Reject();

    public void ConfigurationLoaded(IReadOnlyList<IProxyConfig> proxyConfigs)
    {
    }

    public void ConfigurationApplied(IReadOnlyList<IProxyConfig> proxyConfigs)
    {
    }

    private void Reject() =>
        configuration.RejectQuicksilverSetting("ReverseProxy", "YARP cannot apply it. The application's log says why.");
}
