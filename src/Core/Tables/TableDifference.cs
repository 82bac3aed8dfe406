namespace Quicksilver.Core;

/// <summary>
/// Finds the keys in which two snapshots of a <see cref="TableMap"/> differ. It skips the groups, segments and slots that
/// are the same in both, so it does not read the text of a key that has not changed.
/// </summary>
internal static class TableDifference
{
    /// <summary>Returns the keys that were put, and then those that were deleted.</summary>
    public static string[] KeysOf<T>(TableSlot<T>[][][] previous, TableSlot<T>[][][] current)
    {
        var keys = new List<string>();
        AddMissing(current, previous, keys, addsReplaced: true);
        AddMissing(previous, current, keys, addsReplaced: false);
        return [.. keys];
    }

    private static void AddMissing<T>(TableSlot<T>[][][] map, TableSlot<T>[][][] other, List<string> keys, bool addsReplaced)
    {
        for (var g = 0; g < map.Length; g++)
        {
            var (group, otherGroup) = (map[g], g < other.Length ? other[g] : []);
            for (var s = 0; group != otherGroup && s < group.Length; s++)
            {
                var (segment, otherSegment) = (group[s], s < otherGroup.Length ? otherGroup[s] : []);
                for (var i = 0; segment != otherSegment && i < segment.Length; i++)
                {
                    var key = segment[i].Key;
                    if ((i < otherSegment.Length && ReferenceEquals(key, otherSegment[i].Key)) || key is null)
                    {
                        continue;
                    }

                    if (!TableMap.HasSameKey(other, segment[i]) && (addsReplaced || TableMap.Find(other, key).Key is null))
                    {
                        keys.Add(key);
                    }
                }
            }
        }
    }
}
