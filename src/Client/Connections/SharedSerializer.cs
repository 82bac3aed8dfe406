using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.TypeSystem;

namespace Quicksilver.Client;

/// <summary>
/// What the serializer of Orleans learns from the assemblies of the process: which of them have serializers, and the names of their
/// types. Finding that out is most of the start of an Orleans client, and each session has a client of its own. So they share it, until
/// another such assembly is loaded.
/// </summary>
/// <remarks>Invariant: nothing that is shared refers to a host. Codecs do, and are not shared.</remarks>
internal sealed class SharedSerializer
{
    private readonly Lock _lock = new();
    private Scan? _scan;

    public static SharedSerializer OfClients { get; } = new();

    /// <summary>Apart from that of clients, because a silo has its own filters for the names of types.</summary>
    public static SharedSerializer OfSilos { get; } = new();

    /// <summary>Call it before Orleans is added, which then finds its serializer there.</summary>
    public void AddTo(IServiceCollection services)
    {
        lock (_lock)
        {
            if (_scan is null || !_scan.Parts.SequenceEqual(Parts()))
            {
                // The scan loads assemblies, so they are listed after it.
                var found = new ServiceCollection().AddSerializer().AddSingleton<ITypeConverter, PayloadName>()
                    .Configure<TypeManifestOptions>(options => options.AllowedTypes.Add(PayloadName.TypeName));
                _scan = new(Parts());
                _scan.Services.Add(found).Replace(ServiceDescriptor.Singleton(_scan.ConverterOf));
            }

            services.Add(_scan.Services);
        }
    }

    private static Assembly[] Parts() =>
        Array.FindAll(AppDomain.CurrentDomain.GetAssemblies(), assembly => assembly.IsDefined(typeof(ApplicationPartAttribute)));

    private sealed class Scan(Assembly[] parts)
    {
        private TypeConverter? _converter;

        public Assembly[] Parts => parts;

        public IServiceCollection Services { get; } = new ServiceCollection();

        public TypeConverter ConverterOf(IServiceProvider host) =>
            LazyInitializer.EnsureInitialized(ref _converter, () => ActivatorUtilities.CreateInstance<TypeConverter>(host));
    }
}
