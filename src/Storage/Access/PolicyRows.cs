using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>Reads all rows of a policy.</summary>
internal static class PolicyRows
{
    public static T Read<T>(View view, KeyspaceId keyspace) where T : class, IRowPolicy<T> => Read<T>(view, keyspace, out _);

    /// <param name="newest">The revision of the newest row.</param>
    public static T Read<T>(View view, KeyspaceId keyspace, out Revision newest) where T : class, IRowPolicy<T>
    {
        newest = Revision.None;
        var policy = T.Empty;
        using var rows = view.OpenRows(keyspace);
        for (var more = rows.Seek([]); more; more = rows.Next())
        {
            policy = policy.WithPut(rows.Key, rows.Row.Value);
            newest = rows.Row.Revision > newest ? rows.Row.Revision : newest;
        }

        return policy;
    }
}
