using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Quicksilver.Configuration;

/// <summary>
/// The application's services as a validator would find them after a change. An <see cref="IOptionsMonitor{TOptions}"/> of the
/// application has cached the old settings, so here each monitor binds its options again, and caches nothing.
/// </summary>
/// <param name="registered">The registrations without a key, by their service type.</param>
internal sealed class TrialServices(ILookup<Type, ServiceDescriptor> registered, IServiceProvider scope) : IKeyedServiceProvider
{
    /// <summary>The options that are being created. If their validators ask for them, they get the application's monitor.</summary>
    private readonly HashSet<Type> _creating = [];

    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = OptionsValidators.Generics)]
    [UnconditionalSuppressMessage("Trimming", "IL2055", Justification = OptionsValidators.Generics)]
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = OptionsValidators.Generics)]
    [UnconditionalSuppressMessage("Trimming", "IL2071", Justification = OptionsValidators.Generics)]
    [DynamicDependency(DynamicallyAccessedMemberTypes.All, typeof(Monitor<object>))]
    public IOptionsMonitor<object> MonitorOf(Type options) =>
        (IOptionsMonitor<object>)Activator.CreateInstance(typeof(Monitor<>).MakeGenericType(options), this)!;

    public object? GetService(Type serviceType)
    {
        if (serviceType == typeof(IServiceProvider))
        {
            return this;
        }

        var isReplaced = IsMonitor(serviceType) && !registered.Contains(serviceType)
            && !_creating.Contains(serviceType.GenericTypeArguments[0]);
        return isReplaced ? MonitorOf(serviceType.GenericTypeArguments[0]) : scope.GetService(serviceType);
    }

    public object? GetKeyedService(Type serviceType, object? serviceKey) =>
        ((IKeyedServiceProvider)scope).GetKeyedService(serviceType, serviceKey);

    public object GetRequiredKeyedService(Type serviceType, object? serviceKey) => scope.GetRequiredKeyedService(serviceType, serviceKey);

    private static bool IsMonitor(Type type) => type.IsConstructedGenericType && type.GetGenericTypeDefinition() == typeof(IOptionsMonitor<>);

    private T Create<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] T>(string name)
        where T : class
    {
        _creating.Add(typeof(T));
        try
        {
            var factory = scope.GetRequiredService<IOptionsFactory<T>>();
            if (factory.GetType() == typeof(OptionsFactory<T>))
            {
                factory = new OptionsFactory<T>(Steps<IConfigureOptions<T>>(), Steps<IPostConfigureOptions<T>>(), Steps<IValidateOptions<T>>());
            }

            return factory.Create(name);
        }
        finally
        {
            _creating.Remove(typeof(T));
        }
    }

    /// <summary>The steps that configure or validate one type of options. Those that may hold a monitor are created again.</summary>
    private TStep[] Steps<TStep>()
        where TStep : class
    {
        var steps = scope.GetServices<TStep>().ToArray();
        var registrations = registered[typeof(TStep)].ToArray();

        // Beside an open generic registration, the two lists do not correspond.
        for (var i = 0; i < steps.Length && steps.Length == registrations.Length; i++)
        {
            if (registrations[i] is { Lifetime: ServiceLifetime.Transient, ImplementationFactory: { } create })
            {
                steps[i] = (TStep)create(this);
            }
            else if (registrations[i].ImplementationType is { } type && type.GetConstructors() is [var constructor]
                && constructor.GetParameters().Any(parameter => IsMonitor(parameter.ParameterType)))
            {
                steps[i] = (TStep)ActivatorUtilities.CreateInstance(this, type);
            }
        }

        return steps;
    }

    private sealed class Monitor<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] T>(
        TrialServices services) : IOptionsMonitor<T>
        where T : class
    {
        public T CurrentValue => Get(null);

        public T Get(string? name) => services.Create<T>(name ?? Options.DefaultName);

        public IDisposable? OnChange(Action<T, string?> listener) => null;
    }
}
