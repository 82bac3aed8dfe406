using Microsoft.Extensions.Logging;
using Quicksilver.Core;

namespace Quicksilver.Configuration;

/// <summary>Which keys of a keyspace an application follows, and how it starts.</summary>
public class QuicksilverSourceOptions
{
    /// <summary>
    /// Layers: the prefix is removed from each key, and later prefixes win. A key that matches several belongs to the longest. Empty, the default: all keys.
    /// </summary>
    public IList<string> Prefixes { get; } = [];

    /// <summary>
    /// The URL of a node's HTTP port, or <c>Endpoint=URL[,URL];Credentials=FILE;Secret=SECRET;Token=FILE;Principal=NAME;Authority=FILE</c>.
    /// Null, the default: the setting <c>ConnectionStrings:quicksilver</c>.
    /// </summary>
    public string? ConnectionString { get; set; }

    /// <summary>
    /// Returns the token of an outside issuer, in place of the part <c>Token</c>. It is called at most once a second, and has 30 s. If it
    /// throws, the last token stays in use until it expires. Default none.
    /// </summary>
    public Func<CancellationToken, ValueTask<string>>? TokenCallback { get; set; }

    /// <summary>The longest wait for the first state. Default 5 s.</summary>
    public TimeSpan StartTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>Start without the keys if neither a node nor the cache has them; they are applied when they arrive. Default false: the start throws.</summary>
    public bool Optional { get; set; }

    /// <summary>
    /// A file for the last valid state, for a start while no node answers. It is not encrypted. Processes with the same keyspace and prefixes may share it.
    /// Default none.
    /// </summary>
    public string? CacheFile { get; set; }

    /// <summary>Null, the default: the logging of the host. Without a host nothing is logged unless this is set.</summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <summary>
    /// Report the revision in use and the application's health to the node, for <c>qs readers</c> and staged rollouts. Default true.
    /// </summary>
    public bool ReportState { get; set; } = true;

    /// <summary>
    /// While the keyspace is staged, also report how many HTTP requests, gRPC calls and grain calls fail, and which kinds of exceptions
    /// are thrown, so that a change which causes them is stopped. Default true.
    /// </summary>
    public bool ReportRequests { get; set; } = true;

    /// <summary>
    /// The name of this instance in its reports. A rollout compares the instances whose names are equal before the <c>@</c>. Null, the
    /// default: <c>APPLICATION@MACHINE</c>.
    /// </summary>
    public string? InstanceName { get; set; }

    /// <summary>
    /// Also follow the keyspace at a second node, so that a change arrives while one node hangs or lags. That node is at another
    /// endpoint, or behind the same address. Default true.
    /// </summary>
    public bool SecondNode { get; set; } = true;

    internal TimeSpan ReportPeriod { get; set; } = StateReporter.DefaultPeriod;

    internal TimeProvider Time { get; set; } = TimeProvider.System;
}
