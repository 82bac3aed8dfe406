using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Quicksilver.Configuration;

/// <summary>
/// The options of an application that a monitor binds again with each change. That is not a use of the change: <c>ValidateOnStart</c>
/// creates such a monitor for an application that only uses <see cref="IOptions{TOptions}"/>.
/// </summary>
internal sealed class OptionsMonitors
{
    /// <summary>If a version of the library lacks this field, every monitor counts as one with a listener.</summary>
    private static readonly FieldInfo? s_listeners =
        typeof(OptionsMonitor<>).GetField("_onChange", BindingFlags.Instance | BindingFlags.NonPublic);

    private volatile IBound[] _all = [];

    private interface IBound
    {
        void RepeatIdleBinding();
    }

    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = OptionsValidators.Generics)]
    [UnconditionalSuppressMessage("Trimming", "IL2055", Justification = OptionsValidators.Generics)]
    [DynamicDependency(DynamicallyAccessedMemberTypes.All, typeof(Bound<object>))]
    public void Find(IServiceCollection registered, IServiceProvider services) => _all =
    [
        .. registered.Select(service => service.ServiceType)
            .Where(type => type.IsConstructedGenericType && type.GetGenericTypeDefinition() == typeof(IOptionsChangeTokenSource<>))
            .Distinct()
            .Select(source => (IBound)Activator.CreateInstance(typeof(Bound<>).MakeGenericType(source.GenericTypeArguments), services)!),
    ];

    /// <summary>
    /// Repeats the reads with which the monitors without a listener have just bound their options, so that the caller can subtract them.
    /// Those options then leave the cache, and the application's next use of them reads the settings.
    /// </summary>
    public void RepeatIdleBindings() => Array.ForEach(_all, options => options.RepeatIdleBinding());

    private sealed class Bound<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] T>(
        IServiceProvider services) : IBound
        where T : class
    {
        /// <summary>Null until its cache has shown that the application has one. A monitor that we created would start to bind.</summary>
        private IOptionsMonitor<T>? _monitor;

        private bool IsIdle => _monitor is OptionsMonitor<T> && s_listeners is not null
            && ((FieldInfo)typeof(OptionsMonitor<T>).GetMemberWithSameMetadataDefinitionAs(s_listeners)).GetValue(_monitor) is null;

        public void RepeatIdleBinding()
        {
            var cache = services.GetRequiredService<IOptionsMonitorCache<T>>();
            foreach (var sources in services.GetServices<IOptionsChangeTokenSource<T>>().GroupBy(source => source.Name))
            {
                if ((_monitor is null || IsIdle) && cache.TryRemove(sources.Key))
                {
                    _monitor ??= services.GetRequiredService<IOptionsMonitor<T>>();

                    // The monitor binds once for each source of changes.
                    for (var left = IsIdle ? sources.Count() : 0; left > 0; left--)
                    {
                        _monitor.Get(sources.Key);
                        cache.TryRemove(sources.Key);
                    }
                }
            }
        }
    }
}
