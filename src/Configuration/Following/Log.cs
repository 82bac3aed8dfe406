using Microsoft.Extensions.Logging;

namespace Quicksilver.Configuration;

/// <summary>Invariant: no message has a value, or an exception of a parser, a binder or the application, which may quote one.</summary>
internal static partial class Log
{
    [LoggerMessage(1, LogLevel.Warning, "Cannot follow keyspace '{Keyspace}'; keeping its last state and retrying. {Cause} If this lasts, check that endpoint and the rights of the application")]
    public static partial void CannotFollow(this ILogger logger, string keyspace, string cause);

    [LoggerMessage(2, LogLevel.Information, "Following keyspace '{Keyspace}' from revision {Revision}")]
    public static partial void Following(this ILogger logger, string keyspace, long revision);

    [LoggerMessage(3, LogLevel.Warning, "Starting with keyspace '{Keyspace}' from the cache file, at revision {Revision}. {Cause} The application catches up when a node answers")]
    public static partial void StartedFromCache(this ILogger logger, string keyspace, long revision, string? cause);

    [LoggerMessage(4, LogLevel.Warning, "Starting without the optional keyspace '{Keyspace}'. {Cause} The keys are applied when a node answers")]
    public static partial void StartedEmpty(this ILogger logger, string keyspace, string? cause);

    [LoggerMessage(7, LogLevel.Error, "Revision {Revision} of keyspace '{Keyspace}' is not applied; the last valid settings stay in use. {Cause} Correct that key; no other change is applied until then")]
    public static partial void Rejected(this ILogger logger, long revision, string keyspace, string cause);

    [LoggerMessage(8, LogLevel.Error, "The application failed on the settings of keyspace '{Keyspace}' at revision {Revision}. {Cause}")]
    public static partial void ReloadFailed(this ILogger logger, string keyspace, long revision, string cause);

    [LoggerMessage(9, LogLevel.Warning, "Ignoring a key of keyspace '{Keyspace}': {Cause} Delete or rename the key")]
    public static partial void KeyIgnored(this ILogger logger, string keyspace, string cause);

    [LoggerMessage(10, LogLevel.Error, "A feature flag of keyspace '{Keyspace}' is not applied. {Cause} Correct the flag")]
    public static partial void FlagRejected(this ILogger logger, string keyspace, string cause);

    [LoggerMessage(11, LogLevel.Warning, "The feature flag '{Flag}' depends on the user, but was evaluated without one. If users sign in, check WithTargeting")]
    public static partial void FlagLacksUser(this ILogger logger, string flag);

    [LoggerMessage(12, LogLevel.Warning, "The feature flags of keyspace '{Keyspace}' are not used. Register {Provider} before AddQuicksilverFeatureManagement")]
    public static partial void FlagsReplaced(this ILogger logger, string keyspace, string provider);

    [LoggerMessage(13, LogLevel.Information, "Keyspace '{Keyspace}' is not loaded, because the connection string is none")]
    public static partial void NotConnected(this ILogger logger, string keyspace);

    [LoggerMessage(14, LogLevel.Information, "Cannot report keyspace '{Keyspace}' to {Node}. {Cause}")]
    public static partial void CannotReport(this ILogger logger, string keyspace, string node, string cause);

    [LoggerMessage(15, LogLevel.Warning, "Cannot find the ring '{Ring}'; reading keyspace '{Keyspace}' until it exists again. If staging has ended, give this instance the name of the keyspace")]
    public static partial void RingIsGone(this ILogger logger, string ring, string keyspace);

    [LoggerMessage(16, LogLevel.Warning, "This instance has its own values for {Names}, so it does not report on keyspace '{Keyspace}' and no rollout counts it. Outside of development, remove the section Quicksilver:Overrides")]
    public static partial void Overridden(this ILogger logger, string names, string keyspace);

    [LoggerMessage(17, LogLevel.Warning, "The feature flag '{Flag}' targets a segment, but the application gives no attributes. A segment that needs them selects no caller, and excludes every caller. Call WithAttributes, or make contexts with IFlagSegments")]
    public static partial void FlagLacksAttributes(this ILogger logger, string flag);

    [LoggerMessage(18, LogLevel.Warning, "The feature flag '{Flag}' targets a segment, but was evaluated with a context that has no attributes. Make the context with IFlagSegments.ContextOf")]
    public static partial void ContextLacksSegments(this ILogger logger, string flag);

    [LoggerMessage(31, LogLevel.Warning, "The attribute '{Attribute}' counts as missing for feature flags, because it {Reason}. Correct the value that the application gives")]
    public static partial void AttributeUnusable(this ILogger logger, string attribute, string reason);

    [LoggerMessage(32, LogLevel.Warning, "The feature flag '{Flag}' draws by the attribute '{Attribute}', but was evaluated without it. Give it in WithAttributes or IFlagSegments.ContextOf")]
    public static partial void FlagLacksAttribute(this ILogger logger, string flag, string attribute);

    [LoggerMessage(30, LogLevel.Warning, "Keyspace '{Keyspace}' was added only to the configuration, so the application's validators, health checks and failing requests cannot stop a bad change. Call AddQuicksilverConfiguration on the host's builder instead")]
    public static partial void NotBoundToHost(this ILogger logger, string keyspace);
}
