using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Names the value that one revision gave one key.</summary>
internal readonly record struct WantedVersion(Revision Revision, Key Key) : IComparable<WantedVersion>
{
    public int CompareTo(WantedVersion other) =>
        Revision != other.Revision ? Revision.Value.CompareTo(other.Revision.Value) : Key.CompareTo(other.Key);
}

/// <summary>The block of <see cref="HistoryRequest.Versions"/>: a revision and a key for each version, in ascending order.</summary>
internal static class VersionBlock
{
    public const int MaxVersions = Limits.MaxKeysPerRead;

    /// <summary>Each revision costs a search of the log, so a node looks up at most so many for one answer.</summary>
    public const int MaxRevisions = 1_000;

    public static void Write(ByteWriter block, WantedVersion version)
    {
        block.WriteVarint(version.Revision.Value);
        block.WriteBytes(version.Key.Span);
    }

    /// <summary>Null if the block is malformed, empty, too long or not in order, or if it names a version twice.</summary>
    public static List<WantedVersion>? Read(Payload block)
    {
        List<WantedVersion> versions = [];
        try
        {
            for (var reader = new ByteReader(block.Span); reader.Remaining > 0;)
            {
                var version = new WantedVersion(new(reader.ReadVarint()), Key.From(ReadBlocks.ReadKey(ref reader)));
                if (versions.Count == MaxVersions || (versions is [.., var last] && last.CompareTo(version) >= 0))
                {
                    return null;
                }

                versions.Add(version);
            }
        }
        catch (MalformedDataException)
        {
            return null;
        }

        return versions.Count > 0 ? versions : null;
    }
}
