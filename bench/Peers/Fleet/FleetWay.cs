namespace Quicksilver.Peers.Fleet;

/// <summary>Connects one reader and loads the list. The reader follows the changes until its process ends.</summary>
/// <param name="onChange">Gets each changed key once the map has it, one call at a time.</param>
/// <returns>A function that returns the current map.</returns>
internal delegate Task<Func<IReadOnlyDictionary<string, string>>> OpenReader(ReaderAccess access, int number, Action<string> onChange);

/// <summary>One way to keep a list in memory: its servers and its readers.</summary>
internal sealed record FleetWay(string Name, Func<FleetOptions, TimeProvider, IFleetServers> Servers, OpenReader Open)
{
    /// <summary>The way that the others are compared with.</summary>
    public const string Baseline = "etcd";

    private static readonly FleetWay[] All =
    [
        new("tables", (options, time) => new QuicksilverFleet(options, atGateway: false, time), QuicksilverFleet.OpenOverHttpAsync),
        new(Baseline, (options, time) => new EtcdFleet(options.Keys, time), (access, _, onChange) => EtcdFleet.OpenAsync(access, onChange)),
        new("gateway", (options, time) => new QuicksilverFleet(options, atGateway: true, time), QuicksilverFleet.OpenAtGatewayAsync),
        new("nats", (options, time) => new NatsFleet(options.Keys, time), (access, _, onChange) => NatsFleet.OpenAsync(access, onChange)),
    ];

    public static string[] Names => Array.ConvertAll(All, way => way.Name);

    public static FleetWay Named(string name) => Array.Find(All, way => way.Name == name)
        ?? throw new UsageException($"--only has '{name}'; this benchmark measures {string.Join(", ", Names)}.");
}
