using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>For each ring and stable copy in a View: the copy that the node's region reads, under the staged name. Immutable.</summary>
/// <param name="version">Differs between the maps of one node.</param>
internal sealed class RingMap(uint version, Dictionary<KeyspaceId, KeyspaceInfo> served)
{
    public static RingMap Empty { get; } = new(0, []);

    public uint Version => version;

    /// <summary>Null for any other keyspace. No managed allocation.</summary>
    public KeyspaceInfo? Find(KeyspaceId copy) => served.TryGetValue(copy, out var ring) ? ring : null;
}
