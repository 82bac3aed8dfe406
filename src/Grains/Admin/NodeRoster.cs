using System.Text;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Storage;

namespace Quicksilver.Grains;

/// <summary>
/// The nodes that have been part of this node's hub or region and of the regions below, kept in a file. A node that is missing is a problem until an operator
/// retires it, so this must outlive every process that saw it. Safe for concurrent use.
/// </summary>
/// <remarks>
/// Rosters are merged in any order and any number of times, with the same result: for each name the entry with the highest version wins, and of equal versions
/// the retired one. A node that finds its own entry retired or outdated writes one with a higher version. So a retired node that runs again is expected again.
/// </remarks>
/// <param name="self">The entry of this node; its version does not count.</param>
internal sealed partial class NodeRoster(string directory, RosterEntry self)
{
    public const string FileName = "nodes";

    /// <summary>Most entries. With the longest names and gateways of a real cluster they still fit a message. Retired ones make room.</summary>
    public const int MaxEntries = 20_000;

    /// <summary>Two nodes of one name take their entry from each other about twice a minute.</summary>
    private static readonly TimeSpan DisplacedFor = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan WarnPeriod = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<NodeId, RosterEntry> _byName = new() { [self.Node] = self with { Version = 1 } };
    private volatile RosterEntry[] _entries = [self with { Version = 1 }];
    private readonly Dictionary<NodeId, (RosterEntry Entry, long At)> _displaced = [];
    private bool _isSaved = true;
    private long? _warnedAt;

    public ILogger Logger { get; init; } = NullLogger.Instance;

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>
    /// Entries that have recently lost to one with the same name and another gateway. Either the node has moved, or two nodes have one name:
    /// <c>qs status</c> asks that gateway.
    /// </summary>
    public IReadOnlyList<RosterEntry> Displaced
    {
        get
        {
            lock (_gate)
            {
                return [.. _displaced.Values.Where(lost => Time.GetElapsedTime(lost.At) < DisplacedFor).Select(lost => lost.Entry)];
            }
        }
    }

    /// <summary>All entries, by name. It is another array after each change.</summary>
    public IReadOnlyList<RosterEntry> Entries => _entries;

    /// <summary>Reads the file. One that is of another cluster or cannot be read is ignored: the other nodes have the entries too.</summary>
    public void Load(ClusterUuid cluster)
    {
        try
        {
            if (Path.Combine(directory, FileName) is var path && File.Exists(path))
            {
                lock (_gate)
                {
                    Take(RosterText.Read(cluster, File.ReadLines(path).Take(MaxEntries + 1)));
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A node that has data serves it, with or without this file.
        }
    }

    /// <summary>Takes the entries that are newer. Durable on return; if it throws <see cref="IOException"/>, they are saved with the next merge.</summary>
    /// <param name="cluster">Of this node's data.</param>
    public void Merge(ClusterUuid cluster, IEnumerable<RosterEntry?> entries)
    {
        lock (_gate)
        {
            _isSaved &= !Take(entries);
            if (!_isSaved)
            {
                Write(directory, cluster, _entries);
                _isSaved = true;
            }
        }
    }

    /// <summary>Replaces the file in a data directory, durably. If a name occurs twice, <see cref="Load"/> merges its entries.</summary>
    public static void Write(string data, ClusterUuid cluster, IEnumerable<RosterEntry> entries) =>
        DurableFile.Replace(Path.Combine(data, FileName), Encoding.UTF8.GetBytes(RosterText.Write(cluster, entries)));

    /// <summary>What the sender of some entries lacks: newer ones of the same nodes, and the other nodes of the same regions.</summary>
    public RosterEntry[] MissingFrom(IEnumerable<RosterEntry?> entries)
    {
        var sent = entries.OfType<RosterEntry>().ToHashSet();
        var names = sent.Select(entry => entry.Node).ToHashSet();
        var regions = sent.Select(entry => entry.Region).ToHashSet();
        return [.. _entries.Where(entry => !sent.Contains(entry) && (names.Contains(entry.Node) || regions.Contains(entry.Region)))];
    }

    /// <summary>True if anything changed.</summary>
    private bool Take(IEnumerable<RosterEntry?> entries)
    {
        var hasChanged = false;
        foreach (var entry in entries.OfType<RosterEntry>().Where(IsValid).Select(entry => entry with { Absence = null }))
        {
            var merged = _byName.TryGetValue(entry.Node, out var known) ? known.MergedWith(entry) : entry;
            if (known is null ? MakeRoomFor(entry) : merged != known)
            {
                var isWrongAboutSelf = entry.Node == self.Node && merged != self with { Version = merged.Version };
                _byName[entry.Node] = isWrongAboutSelf ? self with { Version = merged.Version + 1 } : merged;
                hasChanged = true;
            }

            if (known is { HasAddress: true } && entry.HasAddress && known.Gateway != entry.Gateway)
            {
                _displaced[entry.Node] = (_byName[entry.Node].Gateway == entry.Gateway ? known : entry, Time.GetTimestamp());
            }
        }

        if (hasChanged)
        {
            _entries = [.. _byName.Values.OrderBy(entry => entry.Node.Value, StringComparer.Ordinal)];
        }

        return hasChanged;
    }

    /// <summary>False if the roster is full. That is logged, unless the node is retired.</summary>
    private bool MakeRoomFor(RosterEntry entry)
    {
        if (_byName.Count < MaxEntries || entry.IsRetired)
        {
            return _byName.Count < MaxEntries;
        }

        if (_byName.Values.FirstOrDefault(other => other.IsRetired) is { } retired)
        {
            return _byName.Remove(retired.Node);
        }

        if (_warnedAt is not { } last || Time.GetElapsedTime(last) >= WarnPeriod)
        {
            _warnedAt = Time.GetTimestamp();
            LogFull(Logger, MaxEntries, entry.Node);
        }

        return false;
    }

    [LoggerMessage(1, LogLevel.Warning, "The roster is full with {Count} nodes, so {Node} is not reported if it goes missing. Run 'qs node retire' for nodes that are gone")]
    private static partial void LogFull(ILogger logger, int count, NodeId node);

    private bool IsValid(RosterEntry entry) =>
        NodeId.TryParse(entry.Node.Value, out _) && RegionName.TryParse(entry.Region.Value, out _) && entry.Role is NodeRole.Hub or NodeRole.Replica
        && HasValidGateways(entry) && entry.Version is > 0 and < long.MaxValue;

    /// <summary>Only the hub keeps replicas without an address. A region would try to connect to them.</summary>
    private bool HasValidGateways(RosterEntry entry) => entry.HasAddress
        ? ReportCheck.IsGateway(entry.Gateway) && ReportCheck.IsGateway(entry.LocalGateway)
        : (self.Role, entry.Role, entry.LocalGateway) == (NodeRole.Hub, NodeRole.Replica, RosterEntry.NoAddress);
}
