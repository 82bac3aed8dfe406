using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Quicksilver.Core;

/// <summary>Gives SignalR a <see cref="HubCallCounter"/>. The interface is contravariant, so this configures options of any type.</summary>
internal sealed class HubFilterSetup(ReportingHost host) : IConfigureOptions<object>
{
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "There is no type of options without dynamic code.")]
    [UnconditionalSuppressMessage("Trimming", "IL2055", Justification = "The interface needs no members of its options.")]
    public static void Add(IServiceCollection services, Func<IServiceProvider, ReportingHost> host)
    {
        if (HubCallCounter.OptionsType is { } options)
        {
            // The first filter is the outermost, so it also sees the calls that the filters of the application reject.
            var contract = typeof(IConfigureOptions<>).MakeGenericType(options);
            services.Insert(0, ServiceDescriptor.Singleton(contract, all => new HubFilterSetup(host(all))));
        }
    }

    public void Configure(object options) => HubCallCounter.AddTo(options, host);
}
