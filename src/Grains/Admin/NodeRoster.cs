using System.Globalization;
using System.Text;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Contracts;
using Quicksilver.Model;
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

    private const string Heading = "quicksilver nodes 1";

    /// <summary>Two nodes of one name take their entry from each other about twice a minute.</summary>
    private static readonly TimeSpan DisplacedFor = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan WarnPeriod = TimeSpan.FromMinutes(10);

    private readonly string _path = Path.Combine(directory, FileName);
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
            if (File.Exists(_path) && File.ReadLines(_path).Take(MaxEntries + 1).ToList() is [var heading, .. var lines] && heading == $"{Heading} {cluster}")
            {
                lock (_gate)
                {
                    Take(lines.Select(Parse));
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
                var text = new StringBuilder($"{Heading} {cluster}\n").AppendJoin('\n', _entries.Select(Format)).Append('\n');
                DurableFile.Replace(_path, Encoding.UTF8.GetBytes(text.ToString()));
                _isSaved = true;
            }
        }
    }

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
        foreach (var entry in entries.OfType<RosterEntry>().Where(IsValid))
        {
            if (_byName.TryGetValue(entry.Node, out var known) ? entry.IsNewerThan(known) : MakeRoomFor(entry))
            {
                _byName[entry.Node] = entry.Node == self.Node && entry != self with { Version = entry.Version } ? self with { Version = entry.Version + 1 } : entry;
                hasChanged = true;
            }

            if (known is not null && known.Gateway != entry.Gateway)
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

    private static bool IsValid(RosterEntry entry) =>
        NodeId.TryParse(entry.Node.Value, out _) && RegionName.TryParse(entry.Region.Value, out _) && entry.Role is NodeRole.Hub or NodeRole.Replica
        && ReportCheck.IsGateway(entry.Gateway) && ReportCheck.IsGateway(entry.LocalGateway) && entry.Version is > 0 and < long.MaxValue;

    private static string Format(RosterEntry entry) => string.Create(
        CultureInfo.InvariantCulture,
        $"{entry.Node} {entry.Region} {(entry.Role == NodeRole.Hub ? "hub" : "replica")} "
        + $"{entry.Gateway} {entry.LocalGateway} {entry.Version} {(entry.IsRetired ? "retired" : "active")}");

    private static RosterEntry? Parse(string line) =>
        line.Split(' ') is [var name, var place, var role, var gateway, var local, var number, var state]
        && NodeId.TryParse(name, out var node) && RegionName.TryParse(place, out var region)
        && long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var version)
            ? new(node, region, role == "hub" ? NodeRole.Hub : NodeRole.Replica, gateway, local, version, state == "retired")
            : null;
}
