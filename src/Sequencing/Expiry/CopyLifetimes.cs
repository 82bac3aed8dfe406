using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// When the keys in the copies of one staged keyspace end. To add, shorten or remove a time to live is a change that passes the rings.
/// To extend one is not: a key that expires in a copy lives at least as long as the writers' keyspace says.
/// </summary>
internal sealed class CopyLifetimes(View view, StagedKeyspace staged, KeyspaceId next)
{
    /// <summary>A put has a duration and not a time, so each copy of a key ends later by the time that its commit took.</summary>
    public const long DriftMilliseconds = 5_000;

    public StagedKeyspace Staged => staged;

    /// <summary>The writers' keyspace.</summary>
    public KeyspaceId Next => next;

    /// <summary>Null if the keyspace is neither staged nor a copy.</summary>
    public static CopyLifetimes? Of(View view, KeyspaceId keyspace) =>
        view.FindKeyspace(keyspace) is { } found
        && RolloutPolicies.In(view).Find(found.Name.Value) is { } staged && view.FindKeyspace(KeyspaceName.Parse(staged.Next)) is { } next
            ? new(view, staged, next.Id)
            : null;

    /// <summary>When a key expires in the writers' keyspace: none if it is permanent there, and null if it is absent.</summary>
    public LogTime? WrittenEndOf(ReadOnlySpan<byte> key)
    {
        using var row = view.GetOnce(next, key);
        return row.Found ? row.Row.ExpiresAt : null;
    }

    /// <summary>When a row of any copy ends, with the renewals of its writer; none if it is permanent.</summary>
    public LogTime EndOf(ReadOnlySpan<byte> key, in DataRow row) =>
        row.ExpiresAt != LogTime.None && WrittenEndOf(key) is { } written && written > row.ExpiresAt ? written : row.ExpiresAt;

    /// <summary>The put of a row's content that expires at a time; none for a permanent one.</summary>
    public static Mutation PutOf(Key key, in DataRow row, LogTime end, LogTime now)
    {
        TimeSpan? left = end == LogTime.None
            ? null
            : TimeSpan.FromMilliseconds(Math.Clamp(end.Value - now.Value, 1, (long)Limits.MaxTimeToLive.TotalMilliseconds));
        return row.IsReference
            ? Mutation.PutReference(key, ValueReference.Read(row.Value), row.Metadata.ToArray(), left)
            : Mutation.Put(key, row.Value.ToArray(), row.Metadata.ToArray(), left);
    }
}
