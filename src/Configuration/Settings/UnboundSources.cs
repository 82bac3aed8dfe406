using System.Diagnostics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Quicksilver.Configuration;

/// <summary>
/// Warns of settings that were added to a host's configuration without its services, so that its validators cannot protect it. Such
/// a source has no logger either. It gets one from the event with which .NET announces each host.
/// </summary>
internal sealed class UnboundSources : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>
{
    private static readonly Lazy<IDisposable> s_subscription = new(() => DiagnosticListener.AllListeners.Subscribe(new UnboundSources()));

    public static void WarnInHosts() => _ = s_subscription.Value;

    public void OnNext(DiagnosticListener value)
    {
        if (value.Name == "Microsoft.Extensions.Hosting")
        {
            value.Subscribe(this);
        }
    }

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value is not { Key: "HostBuilt", Value: IHost host } || host.Services.GetService<IConfiguration>() is not IConfigurationRoot root)
        {
            return;
        }

        foreach (var plan in root.Providers.OfType<SettingsProvider>().Select(provider => provider.Plan).Where(plan => !plan.Host.IsExpected))
        {
            (plan.Logger as DeferredLogger)?.Attach(host.Services.GetRequiredService<ILoggerFactory>().CreateLogger(SourcePlan.LogCategory));
            plan.Logger.NotBoundToHost(plan.Keyspace);
        }
    }

    public void OnCompleted()
    {
        // The host has been built, and its listener has dropped the subscription.
    }

    public void OnError(Exception error)
    {
        // A diagnostic listener reports no errors.
    }
}
