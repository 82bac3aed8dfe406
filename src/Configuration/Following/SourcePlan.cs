using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Configuration;

/// <summary>The options of one source, checked and copied.</summary>
/// <param name="Prefixes">One at least; the empty one stands for all keys.</param>
internal sealed record SourcePlan(
    string Keyspace, string[] Prefixes, ConnectionSettings Connection, TimeSpan StartTimeout, bool Optional, string? CacheFile, TimeProvider Time, ILogger Logger)
{
    public const string LogCategory = "Quicksilver.Configuration";

    /// <summary>Null if the options have the connection string.</summary>
    public ConfiguredConnection? Configured { get; init; }

    /// <inheritdoc cref="QuicksilverSourceOptions.TokenCallback"/>
    public Func<CancellationToken, ValueTask<string>>? TokenCallback { get; private init; }

    /// <summary>The settings or flags that this instance has its own values for, by their names.</summary>
    public IReadOnlyDictionary<string, string> Overrides { get; private init; } = new Dictionary<string, string>();

    public bool Reports { get; private init; }

    public bool ReportsRequests { get; private init; }

    public bool HasSecondNode { get; private init; }

    public string? InstanceName { get; private init; }

    public TimeSpan ReportPeriod { get; private init; }

    public ReportingHost Host { get; } = new();

    public OptionsValidators Validators { get; } = new();

    public OptionsMonitors Monitors { get; } = new();

    public static SourcePlan Of(string keyspace, QuicksilverSourceOptions options, IConfigurationBuilder earlier) =>
        Of(keyspace, options, () => ConfiguredConnection.Of(earlier), earlier as IConfigurationRoot);

    /// <summary>For a configuration that may be complete already, as that of a <c>Startup</c> class is.</summary>
    public static SourcePlan In(IConfiguration configuration, string keyspace, QuicksilverSourceOptions options) =>
        configuration is IConfigurationBuilder builder
            ? Of(keyspace, options, builder)
            : Of(keyspace, options, () => new(ConfiguredConnection.Read(configuration), isOfTestHost: false), configuration as IConfigurationRoot);

    private static SourcePlan Of(string keyspace, QuicksilverSourceOptions options, Func<ConfiguredConnection> find, IConfigurationRoot? root)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(keyspace);
        if (!Names.IsValid(keyspace))
        {
            throw new ArgumentException($"'{Names.Shown(keyspace)}' is not the name of a keyspace. 'qs keyspace list' shows the names.", nameof(keyspace));
        }

        if (options.StartTimeout < TimeSpan.Zero || options.StartTimeout > TimeSpan.FromDays(1))
        {
            throw new ArgumentException($"StartTimeout is {options.StartTimeout}; it must be between 0 and 1 day.", nameof(options));
        }

        if (options.Prefixes.Any(prefix => prefix is null))
        {
            throw new ArgumentException("One of the prefixes is null.", nameof(options));
        }

        if (options.Prefixes.Distinct().Count() > Limits.MaxWatchPrefixes && !options.Prefixes.Contains(""))
        {
            throw new ArgumentException($"There are more than {Limits.MaxWatchPrefixes} prefixes. Give some of them a source of their own.", nameof(options));
        }

        var configured = options.ConnectionString is null ? find() : null;
        var connection = ConnectionSettings.Parse(options.ConnectionString ?? configured!.Text);
        var local = configured?.Overrides ?? LocalOverrides.Of(root?.Providers ?? []);
        var overrides = options is QuicksilverConfigurationOptions ? local.Settings : local.Flags;
        var plan = new SourcePlan(
            keyspace, options.Prefixes.Count == 0 ? [""] : [.. options.Prefixes], connection,
            options.StartTimeout, options.Optional, string.IsNullOrEmpty(options.CacheFile) ? null : Path.GetFullPath(options.CacheFile), options.Time,
            options.LoggerFactory?.CreateLogger(LogCategory) ?? new DeferredLogger())
        {
            TokenCallback = CallbackOf(connection, options),
            Configured = configured, ReportPeriod = options.ReportPeriod, Overrides = overrides,
            InstanceName = options.InstanceName, HasSecondNode = options.SecondNode, ReportsRequests = options.ReportRequests,

            // A report vouches for all keys of its prefixes, also for one whose value this instance does not use.
            Reports = options.ReportState && overrides.Count == 0,
        };
        if (overrides.Count > 0)
        {
            plan.Logger.Overridden(string.Join(", ", overrides.Keys), keyspace);
        }

        return plan;
    }

    private static Func<CancellationToken, ValueTask<string>>? CallbackOf(ConnectionSettings connection, QuicksilverSourceOptions options) =>
        options.TokenCallback is not null
        && (connection.Token is null ? connection.ProblemWithToken() : "it has the part Token too. Remove one.") is { } problem
            ? throw new ArgumentException($"TokenCallback does not fit the connection string: {problem}", nameof(options))
            : options.TokenCallback;

    /// <summary>The connection string is read before the configuration is complete. A later one must name the same nodes.</summary>
    /// <param name="final">Null if no source has a connection string.</param>
    public void ThrowIfRedirected(string? final)
    {
        if (Configured is not { } used || final is null || final == used.Text
            || (ConnectionSettings.ParseAny(final) is var later && later.IsNone == Connection.IsNone
                && later.Endpoints.ToHashSet().SetEquals(Connection.Endpoints)))
        {
            return;
        }

        var endpoints = Connection.IsNone ? ConnectionSettings.None : string.Join<Uri>(", ", Connection.Endpoints);
        throw new InvalidOperationException(
            $"Keyspace '{Keyspace}' was added for {endpoints}, but a later source gives ConnectionStrings:{ConnectionSettings.Name} other addresses. "
            + (used.IsOfTestHost ? "Set it with UseSetting." : "Add that source before the keyspace, or set the keyspace's option ConnectionString."));
    }

    /// <summary>The offset of the longest prefix of a key, or -1.</summary>
    public int LayerOf(string key) => KeyLayers.LayerOf(Prefixes, key);
}
