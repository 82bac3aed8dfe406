using Microsoft.Extensions.Configuration;

namespace Quicksilver.Configuration;

internal sealed class SettingsSource(SourcePlan plan, SectionCheck[] checks) : IConfigurationSource
{
    public SourcePlan Plan => plan;

    /// <summary>Of the provider that was built last.</summary>
    public KeyspaceFollower? Follower { get; private set; }

    public IConfigurationProvider Build(IConfigurationBuilder builder)
    {
        var provider = new SettingsProvider(plan, checks);
        Follower = provider.Follower;
        return provider;
    }
}
