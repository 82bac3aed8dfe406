using Microsoft.Extensions.Configuration;
using Quicksilver.Core;

namespace Quicksilver.Configuration;

internal sealed class SettingsSource(SourcePlan plan, SectionCheck[] checks) : IConfigurationSource
{
    public SourcePlan Plan { get; private set; } = plan;

    /// <summary>The one that was built last.</summary>
    public SettingsProvider? Provider { get; private set; }

    public KeyspaceSource? Follower => Provider?.Follower;

    public IConfigurationProvider Build(IConfigurationBuilder builder) => Provider = new(Plan = PlanIn(builder), checks, new(builder, this));

    /// <summary>
    /// With a <c>Startup</c> class or <c>IHostBuilder</c>, the sources of a test are behind this one in the same builder.
    /// </summary>
    private SourcePlan PlanIn(IConfigurationBuilder builder)
    {
        // A host checks the connection string when it starts.
        var isTest = TestHostPreview.IsFactoryLoaded;
        if (Plan.Configured is null || builder is IConfiguration || (!isTest && Plan.Host.IsExpected))
        {
            return Plan;
        }

        var later = ConfiguredConnection.Read(builder.Sources.SkipWhile(source => source != this), builder);
        if (!isTest)
        {
            Plan.ThrowIfRedirected(later);
            return Plan;
        }

        return later is null ? Plan : Plan with { Connection = ConnectionSettings.Parse(later), Configured = new(later, isOfTestHost: false) };
    }
}
