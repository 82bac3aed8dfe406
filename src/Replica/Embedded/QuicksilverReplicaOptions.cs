using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>
/// Options of an embedded replica. Those with the name of a node's setting mean the same (docs/reference/settings.md). Invalid ones are a
/// <see cref="ConfigurationException"/> when the host starts, which names the option, its value and the fix.
/// </summary>
public sealed class QuicksilverReplicaOptions
{
    /// <summary>
    /// Stable name of the replica, stored in its data directory, and unique among all nodes and replicas: 1 to 63 of <c>a-z 0-9 . _ -</c>, starting with
    /// a letter or digit. In a secured cluster it is the name of the certificate, or starts with that name and <c>-</c>. Required.
    /// </summary>
    public string NodeId { get; set; } = "";

    /// <summary>
    /// The region where the application runs, which selects its rings: a name as for <see cref="NodeId"/>, but not <c>hub</c>.
    /// Required.
    /// </summary>
    public string Region { get; set; } = "";

    /// <summary>Directory of this replica alone, on a local disk. Created if missing. Required.</summary>
    public string DataDirectory { get; set; } = "";

    /// <summary>Gateways of a region or the hub, as <c>host:port</c>, in order of preference: to pull from, and to write through. At least one.</summary>
    public IList<string> Upstreams { get; } = [];

    /// <summary>Keyspaces to replicate: up to 64 names or patterns with <c>*</c>. The rings of a staged keyspace come with it. Empty, the default: all.</summary>
    public IList<string> Keyspaces { get; } = [];

    /// <summary>
    /// How long one operation may take, including retries. Default 8 s (<see cref="QuicksilverClientOptions.DefaultDeadline"/>), 10 ms to 1 h.
    /// </summary>
    public TimeSpan Deadline { get; set; } = QuicksilverClientOptions.DefaultDeadline;

    /// <summary>
    /// Keeps reading while the replica is cut off from the hub, even if it lacks a write of this application. Default false: such reads
    /// fail with NotYet.
    /// </summary>
    public bool AllowStaleWhenCutOff { get; set; }

    /// <summary>
    /// How long the start of a replica without data waits for its first snapshot. Default 30 s, enough for a few hundred megabytes. 0 to 1 day; 0: it
    /// does not wait. After that the application starts, and reads fail with Unavailable until there is data. A replica with data never waits.
    /// </summary>
    public TimeSpan StartTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <inheritdoc cref="RuntimeSettings.Patience"/>
    internal TimeSpan? Patience { get; set; }

    /// <summary>Memory for uncompressed blocks of the database, indexes and filters, in bytes. Default 64 MiB, 8 MiB to 1 TiB.</summary>
    public long BlockCacheBytes { get; set; } = 64L << 20;

    /// <summary>
    /// About how many of the rows that are read most are kept in the application's heap; a row counts once for each KiB. Null, the default:
    /// one for each 16 KiB of the memory that the heap may use, 1,000 to 2,000,000. 0 to 10,000,000, and at most one for
    /// each 128 bytes of that memory; 0: none.
    /// </summary>
    public int? HotRows { get; set; }

    /// <summary>
    /// With less free disk space than this, in bytes, the replica pauses replication and is not ready. Null, the default: 1/20 of the disk, from 64
    /// to 512 MiB. 0 to 1 PiB; 0: off.
    /// </summary>
    public long? MinFreeDiskBytes { get; set; }

    /// <summary>Maximum number of reads that wait for a revision; more fail with Overloaded. Default 10,000, 1 to 10,000,000.</summary>
    public int MaxWaiters { get; set; } = KnownSettings.MaxWaiters.Default;

    /// <summary>
    /// The replica is not ready if it lags more than this and its upstream has newer data. Default 30 s, 1 s to 365 days.
    /// </summary>
    public TimeSpan MaxLag { get; set; } = KnownSettings.MaxLag.Default;

    /// <summary>The replica fails over from an upstream that lags longer than this, if another one is ahead. Default 30 s, 1 s to 1 day.</summary>
    public TimeSpan StaleSourceAfter { get; set; } = KnownSettings.StaleSourceAfter.Default;

    /// <summary>How long the replica stays with another upstream before it fails back to the preferred one. Default 30 s, 1 s to 1 day.</summary>
    public TimeSpan ReturnAfter { get; set; } = KnownSettings.ReturnAfter.Default;

    /// <summary>PEM file with the certificate of this application, for a cluster with TLS (<c>qs certificates application</c>). Default none.</summary>
    public string? Certificate { get; set; }

    /// <summary>PEM file with the private key of <see cref="Certificate"/>, which other users must not be able to read. Default: the same name with <c>.key</c>.</summary>
    public string? CertificateKey { get; set; }

    /// <summary>PEM file with the authority of the cluster. Default: <c>ca.pem</c> beside <see cref="Certificate"/>.</summary>
    public string? Authorities { get; set; }

    /// <summary>Continue reads if the data of the replica has diverged from its upstreams. Default false.</summary>
    public bool ServeWhenDiverged { get; set; }

    /// <summary>Rate of the background check for corruption, in bytes per second. Default 4 MiB, 0 to 1 TiB; 0: off.</summary>
    public long ScrubBytesPerSecond { get; set; } = KnownSettings.ScrubBytesPerSecond.Default;

    /// <summary>
    /// Age limit of the change log, which only this application's watches read. Default 1 day, 1 s to 3,650 days. The last 10,000 records are always kept.
    /// </summary>
    public TimeSpan RetentionMaxAge { get; set; } = TimeSpan.FromDays(1);

    /// <summary>Size limit of the change log on disk, in bytes. Default 1 GiB, 1 MiB to 1 PiB.</summary>
    public long RetentionMaxBytes { get; set; } = 1L << 30;

    /// <summary>
    /// Reports the application's state for its tables and for the staged keyspaces that it reads, so that receipts and rollouts wait for
    /// it. Default true. Set it to false in a tool that reads values without using them.
    /// </summary>
    public bool ReportState { get; set; } = true;

    /// <summary>
    /// Reports how many HTTP requests, gRPC calls and grain calls of the application fail, and which kinds of exceptions it throws, so
    /// that a rollout stops a change that causes them. Default true. Nothing is counted unless the application reads a staged keyspace.
    /// </summary>
    public bool ReportRequests { get; set; } = true;

    /// <summary>
    /// The name of this instance in its reports. A rollout compares the instances whose names are equal before the <c>@</c>. Null, the
    /// default: <c>APPLICATION@MACHINE</c>.
    /// </summary>
    public string? InstanceName { get; set; }

    internal TimeSpan ReportPeriod { get; set; } = StateReporter.DefaultPeriod;

    /// <summary>Null outside of a container.</summary>
    internal ReportingHost? Host { get; set; }

    /// <summary>The options, checked. Throws <see cref="ConfigurationException"/>.</summary>
    internal RuntimeSettings ToSettings()
    {
        if (!Model.NodeId.TryParse(NodeId, out var node))
        {
            throw Wrong(nameof(NodeId), NodeId, "use a stable name such as 'web-0' that no other node has: 1 to 63 of a-z, 0-9, '.', '_', '-', starting with a letter or digit.");
        }

        if (!RegionName.TryParse(Region, out var region))
        {
            throw Wrong(nameof(Region), Region, "set the name of the region where the application runs, such as 'eu'.");
        }

        if (region.Value == "hub")
        {
            throw Wrong(nameof(Region), Region, "'hub' is reserved for the hub. Use another region name.");
        }

        if (string.IsNullOrWhiteSpace(DataDirectory))
        {
            throw Wrong(nameof(DataDirectory), DataDirectory, "set a directory on a local disk that no other node or replica uses.");
        }

        if (Upstreams.Count == 0)
        {
            throw Wrong(nameof(Upstreams), "", "set at least one gateway to replicate from, as HOST:PORT.");
        }

        foreach (var upstream in Upstreams)
        {
            if (!GatewayAddress.TryParse(upstream, out _))
            {
                throw Wrong(nameof(Upstreams), upstream, "write each gateway as HOST:PORT.");
            }
        }

        var keyspaces = Subscription.All;
        if (Keyspaces.Count > 0 && !Subscription.TryCreate([.. Keyspaces], out keyspaces, out var problem))
        {
            throw Wrong(nameof(Keyspaces), string.Join(", ", Keyspaces), $"{problem}.");
        }

        Require(nameof(Deadline), Deadline, new(nameof(Deadline), TimeSpan.FromMilliseconds(10), TimeSpan.FromHours(1)));
        Require(nameof(StartTimeout), StartTimeout, new(nameof(StartTimeout), TimeSpan.Zero, TimeSpan.FromDays(1)));
        Require(nameof(MaxLag), MaxLag, KnownSettings.MaxLag);
        Require(nameof(StaleSourceAfter), StaleSourceAfter, KnownSettings.StaleSourceAfter);
        Require(nameof(ReturnAfter), ReturnAfter, KnownSettings.ReturnAfter);
        Require(nameof(RetentionMaxAge), RetentionMaxAge, KnownSettings.RetentionMaxAge);
        Require(nameof(BlockCacheBytes), BlockCacheBytes, KnownSettings.BlockCacheBytes);
        var memory = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        Require(nameof(HotRows), HotRows ?? 0, KnownSettings.HotRows with { Max = Storage.RowCache.MaxCapacityFor(memory) });
        Require(nameof(MinFreeDiskBytes), MinFreeDiskBytes ?? 0, KnownSettings.MinFreeDiskBytes);
        Require(nameof(MaxWaiters), MaxWaiters, KnownSettings.MaxWaiters);
        Require(nameof(ScrubBytesPerSecond), ScrubBytesPerSecond, KnownSettings.ScrubBytesPerSecond);
        Require(nameof(RetentionMaxBytes), RetentionMaxBytes, KnownSettings.RetentionMaxBytes);
        return new(node, region, DataDirectory, [.. Upstreams], keyspaces)
        {
            Certificate = Certificate is null ? null : CertificateFiles.Of(Certificate, CertificateKey, Authorities),
            BlockCacheBytes = BlockCacheBytes,
            HotRows = HotRows ?? Storage.RowCache.CapacityFor(memory),
            MinFreeDiskBytes = MinFreeDiskBytes,
            MaxWaiters = MaxWaiters,
            Patience = Patience,
            MaxLag = MaxLag,
            ServeWhenDiverged = ServeWhenDiverged,
            Sources = new() { StaleAfter = StaleSourceAfter, ReturnAfter = ReturnAfter },
            Scrub = new() { BytesPerSecond = ScrubBytesPerSecond },
            Retention = new() { MaxAge = RetentionMaxAge, MaxBytes = RetentionMaxBytes, MaxHoldBytes = 0 },
        };
    }

    private static void Require<T>(string option, T value, RangeSetting<T> range)
        where T : struct, IComparable<T>, IFormattable
    {
        if (!range.Allows(value))
        {
            var kind = value is TimeSpan ? "time" : "whole number";
            throw Wrong(option, value.ToString(null, CultureInfo.InvariantCulture), $"use a {kind} from {range.Min} to {range.Max}.");
        }
    }

    /// <summary>What was not given is missing, and not wrong.</summary>
    private static ConfigurationException Wrong(string option, string? value, string fix) =>
        new($"{nameof(QuicksilverReplicaOptions)}.{option}", string.IsNullOrEmpty(value) ? null : value, fix);
}
