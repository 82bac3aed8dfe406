using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.FeatureFilters;
using static System.Diagnostics.CodeAnalysis.DynamicallyAccessedMemberTypes;

namespace Quicksilver.FeatureManagement;

/// <summary>
/// What Microsoft.FeatureManagement reaches only by reflection. It does not declare that, so trimming and native AOT would remove it.
/// </summary>
internal static class ReflectedMembers
{
    private const DynamicallyAccessedMemberTypes Bound = PublicConstructors | PublicProperties;

    private static readonly Type[] Extensions =
        [typeof(IFeatureFilterMetadata), typeof(ITargetingContextAccessor), typeof(ISessionManager)];

    /// <summary>An application that calls this keeps the built-in filters and their settings.</summary>
    [DynamicDependency(All, typeof(PercentageFilter))]
    [DynamicDependency(All, typeof(TargetingFilter))]
    [DynamicDependency(All, typeof(ContextualTargetingFilter))]
    [DynamicDependency(All, typeof(AudienceFilter))]
    [DynamicDependency(All, typeof(IContextualFeatureFilter<>))]
    [DynamicDependency(All, typeof(IContextualFeatureFilter<ITargetingContext>))]
    [DynamicDependency(Bound, typeof(PercentageFilterSettings))]
    [DynamicDependency(Bound, typeof(TargetingFilterSettings))]
    [DynamicDependency(Bound, typeof(Audience))]
    [DynamicDependency(Bound, typeof(BasicAudience))]
    [DynamicDependency(Bound, typeof(GroupRollout))]
    [DynamicDependency(Bound, typeof(TimeWindowFilterSettings))]
    [DynamicDependency(Bound, typeof(Recurrence))]
    [DynamicDependency(Bound, typeof(RecurrencePattern))]
    [DynamicDependency(Bound, typeof(RecurrenceRange))]
    [DynamicDependency(PublicConstructors | Interfaces, typeof(List<string>))]
    [DynamicDependency(PublicConstructors | Interfaces, typeof(List<GroupRollout>))]
    [DynamicDependency(PublicMethods, typeof(ICollection<string>))]
    [DynamicDependency(PublicMethods, typeof(ICollection<GroupRollout>))]
    public static void Keep() => GC.KeepAlive(new DayOfWeek[1]); // The binder makes such an array, and AOT must have compiled its type.

    /// <summary>Throws <see cref="InvalidOperationException"/> with the fix if a type of the application lost its constructor.</summary>
    public static void CheckOwnTypes(IServiceCollection services)
    {
        foreach (var service in services.Where(service => !service.IsKeyedService && Extensions.Contains(service.ServiceType)))
        {
            if (service.ImplementationType is { } type && type.GetConstructors().Length == 0)
            {
                throw new InvalidOperationException(
                    $"{type.Name} has no public constructor, so no flag can be evaluated. Trimming and native AOT remove it, because "
                    + "Microsoft.FeatureManagement does not declare that it needs it. "
                    + $"To keep it, also call services.AddTransient<{type.Name}>().");
            }
        }
    }
}
