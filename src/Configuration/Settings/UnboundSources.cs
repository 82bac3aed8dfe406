using System.Diagnostics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Quicksilver.Configuration;

/// <summary>
/// Stops a host whose settings were added to its configuration without its services, because no validator, health check or
/// failing request could stop a bad change. It learns of the host from the event with which .NET announces each one.
/// </summary>
internal sealed class UnboundSources : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>
{
    private static readonly Lazy<IDisposable> s_subscription = new(() => DiagnosticListener.AllListeners.Subscribe(new UnboundSources()));

    public static void RefuseInHosts() => _ = s_subscription.Value;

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

        if (root.Providers.OfType<SettingsProvider>().FirstOrDefault(provider => !provider.Plan.Host.IsExpected) is { } unbound)
        {
            throw new InvalidOperationException(
                $"Keyspace '{unbound.Plan.Keyspace}' was added only to the configuration, so the application's validators cannot stop a bad "
                + "change. Call AddQuicksilverConfiguration on the host's builder, and not on its Configuration or in ConfigureAppConfiguration.");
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
