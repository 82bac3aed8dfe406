using Microsoft.Extensions.Configuration;
using Quicksilver.Model;

namespace Quicksilver.Configuration;

internal sealed class SettingsSource(SourcePlan plan, SectionCheck[] checks) : IConfigurationSource
{
    public SourcePlan Plan { get; private set; } = plan;

    /// <summary>Of the provider that was built last.</summary>
    public KeyspaceFollower? Follower { get; private set; }

    public IConfigurationProvider Build(IConfigurationBuilder builder)
    {
        var provider = new SettingsProvider(Plan = PlanIn(builder), checks);
        Follower = provider.Follower;
        return provider;
    }

    /// <summary>
    /// With a <c>Startup</c> class or <c>IHostBuilder</c>, the sources of a test are behind this one in the same builder.
    /// </summary>
    private SourcePlan PlanIn(IConfigurationBuilder builder)
    {
        if (Plan.Configured is null || builder is IConfiguration || !TestHostPreview.IsFactoryLoaded)
        {
            return Plan;
        }

        var later = ConfiguredConnection.Read(builder.Sources.SkipWhile(source => source != this), builder);
        return later is null ? Plan : Plan with { Connection = ConnectionSettings.Parse(later), Configured = new(later, isOfTestHost: false) };
    }
}
