using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Quicksilver.Configuration;

/// <summary>The options of an application that are bound to its configuration and have a validator. Safe for concurrent use.</summary>
internal sealed class OptionsValidators
{
    internal const string Generics = "Options are classes, so these types share their code with those that the application uses.";

    private volatile Validated[] _all = [];

    /// <summary>One named instance of a type of options.</summary>
    /// <param name="Create">Binds and validates it from the configuration as the calling thread sees it. Throws if that fails.</param>
    internal sealed record Validated(string TypeName, Action Create)
    {
        public bool IsValid() => Failure() is null;

        /// <summary>Null if the options are valid. The message can quote a value, so it must not be logged.</summary>
        public Exception? Failure()
        {
            try
            {
                Create();
                return null;
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                return e;
            }
        }
    }

    /// <summary>Empty until the host starts.</summary>
    public IReadOnlyList<Validated> All => _all;

    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = Generics)]
    public void Find(IServiceCollection registered, IServiceProvider services)
    {
        var types = registered.Select(service => service.ServiceType).Where(type => type.IsConstructedGenericType)
            .ToLookup(type => type.GetGenericTypeDefinition());
        var validated = types[typeof(IValidateOptions<>)].Select(type => type.GenericTypeArguments[0]).ToHashSet();
        var byType = registered.Where(service => !service.IsKeyedService).ToLookup(service => service.ServiceType);
        List<Validated> all = [];
        foreach (var source in types[typeof(IOptionsChangeTokenSource<>)].Distinct().Where(type => validated.Contains(type.GenericTypeArguments[0])))
        {
            var options = source.GenericTypeArguments[0];
            void Create(string? name)
            {
                using var scope = services.CreateScope();
                new TrialServices(byType, scope.ServiceProvider).MonitorOf(options).Get(name);
            }

            var names = services.GetServices(source).OfType<IOptionsChangeTokenSource<object>>().Select(one => one.Name).Distinct();
            all.AddRange(names.Select(name => new Validated(options.Name, () => Create(name))));
        }

        _all = [.. all];
    }
}
