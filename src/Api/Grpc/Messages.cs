using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>The messages of the gRPC API, to and from the types of the SDK.</summary>
internal static class Messages
{
    public static Key ToKey(this ByteString bytes) => Key.From(bytes.Span);

    private static ByteString ToBytes(this ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);

    private static ByteString ToBytes(this Key key) => UnsafeByteOperations.UnsafeWrap(key.Memory);

    public static ReadOptions Read(V1.Consistency consistency, TimeSpan? deadline) => new()
    {
        Consistency = consistency switch
        {
            V1.Consistency.Session => ReadConsistency.Session,
            V1.Consistency.Eventual => ReadConsistency.Eventual,
            V1.Consistency.Linearizable => ReadConsistency.Linearizable,
            _ => throw new BadRequestException($"The consistency is {(int)consistency}, which this node does not know."),
        },
        Deadline = deadline, WithLargeValues = false,
    };

    public static WriteOptions Write(V1.WriteOptions? options, TimeSpan? deadline) => new()
    {
        SkipUnchanged = options?.SkipUnchanged == true, OverrideGuard = options?.OverrideGuard == true, OperationId = Parameters.ReadOperation(options?.Operation), Deadline = deadline,
    };

    /// <param name="withoutLargeValues">Whether the caller knows that they are left out. Any other would take one for an empty value.</param>
    public static V1.Entry ToEntry(Key key, Entry entry, bool withoutLargeValues)
    {
        if (entry.IsLeftOut && !withoutLargeValues)
        {
            throw new BadRequestException($"The value of '{key}' has {entry.Length} bytes, too many for this response. Set 'without_large_values', and get the value with the method Read.");
        }

        var message = ToHead(key, entry);
        message.Value = entry.Value.ToBytes();
        return message;
    }

    /// <summary>Without its value.</summary>
    public static V1.Entry ToHead(Key key, Entry entry) => new()
    {
        Key = key.ToBytes(), Revision = entry.Revision.Value, Metadata = entry.Metadata.ToBytes(), ExpiresAt = ToTime(entry.ExpiresAt), LargeValueLength = entry.IsLeftOut ? entry.Length : 0,
    };

    public static V1.Entry ToEntry(RowHead row) => new()
    {
        Key = row.Key.ToBytes(), Revision = row.Revision.Value, Metadata = (row.Metadata ?? default).ToBytes(), ExpiresAt = ToTime(row.ExpiresAt),
    };

    public static V1.Version ToVersion(Key key, KeyVersion version, bool withoutLargeValues) => new()
    {
        Revision = version.Revision.Value, Entry = version.Entry is { } entry ? ToEntry(key, entry, withoutLargeValues) : null, CommittedAt = ToTime(version.CommittedAt), Principal = version.Principal ?? "",
        Rollout = (V1.Version.Types.Outcome)(int)version.Rollout,
    };

    public static V1.AuditedRevision ToRevision(AuditEntry entry)
    {
        var changes = entry.Changes.Select(
            change => new V1.AuditedChange { Kind = (V1.AuditedChange.Types.Kind)(int)change.Kind, Key = change.Key.ToBytes() });
        var made = new V1.AuditedRevision
        {
            Revision = entry.Revision.Value, CommittedAt = ToTime(entry.CommittedAt), Principal = entry.Principal ?? "",
            Keyspace = entry.Keyspace ?? "", Changes = { changes }, ChangeCount = entry.ChangeCount,
            OverriddenGuards = entry.OverriddenGuards ?? "", Batch = entry.Batch ?? "",
        };
        if (entry is { PutCount: { } puts, DeleteCount: { } deletes })
        {
            (made.PutCount, made.DeleteCount) = (puts, deletes);
        }

        return made;
    }

    private static Timestamp? ToTime(DateTimeOffset? time) => time?.ToTimestamp();

    public static TimeSpan? ToTimeSpan(Duration? duration)
    {
        try
        {
            return duration?.ToTimeSpan();
        }
        catch (Exception e) when (e is InvalidOperationException or OverflowException)
        {
            throw new BadRequestException("The time to live is not a valid duration.");
        }
    }

    public static Condition ToCondition(V1.Condition condition) => condition.ConditionCase switch
    {
        V1.Condition.ConditionOneofCase.Absent => Condition.Absent(condition.Absent.ToKey()),
        V1.Condition.ConditionOneofCase.RevisionIs => Condition.RevisionIs(condition.RevisionIs.Key.ToKey(), new(condition.RevisionIs.Revision)),
        V1.Condition.ConditionOneofCase.UnchangedSince => Condition.UnchangedSince(condition.UnchangedSince.Key.ToKey(), new(condition.UnchangedSince.Revision)),
        V1.Condition.ConditionOneofCase.PrefixUnchangedSince =>
            Condition.PrefixUnchangedSince(condition.PrefixUnchangedSince.Key.ToKey(), new(condition.PrefixUnchangedSince.Revision)),
        _ => throw new BadRequestException("A condition is empty, or one that this node does not know."),
    };

    public static Mutation ToMutation(V1.Mutation mutation) => mutation.MutationCase switch
    {
        V1.Mutation.MutationOneofCase.Put =>
            Mutation.Put(mutation.Put.Key.ToKey(), mutation.Put.Value.Memory, mutation.Put.Metadata.Memory, ToTimeSpan(mutation.Put.TimeToLive)),
        V1.Mutation.MutationOneofCase.Delete => Mutation.Delete(mutation.Delete.ToKey()),
        V1.Mutation.MutationOneofCase.DeletePrefix => Mutation.DeletePrefix(mutation.DeletePrefix.ToKey()),
        _ => throw new BadRequestException("A mutation is empty, or one that this node does not know."),
    };

    public static V1.CommitResponse ToResponse(CommitResult result, string session) => new()
    {
        Status = result.Status switch
        {
            CommitStatus.Committed => V1.CommitResponse.Types.Status.Committed,
            CommitStatus.Unchanged => V1.CommitResponse.Types.Status.Unchanged,
            _ => V1.CommitResponse.Types.Status.ConditionFailed,
        },
        Revision = result.Revision.Value, FailedCondition = Math.Max(result.FailedCondition, 0), Operation = result.OperationId.ToString(), Session = session,
    };

    /// <param name="cursor">That of the last response; empty if there was none.</param>
    public static V1.WatchResponse ToSignOfLife(string cursor) =>
        new() { Cursor = cursor, Progress = new() { Revision = Parameters.ReadCursor(cursor)?.Position.Revision.Value ?? 0 } };

    public static V1.WatchResponse ToResponse(WatchEvent told, bool withoutLargeValues)
    {
        var response = new V1.WatchResponse { Cursor = told.Cursor == default ? "" : told.Cursor.ToString() };
        switch (told)
        {
            case WatchEvent.Changed changed:
                response.Changes = new() { Revision = changed.Revision.Value, CommittedAt = ToTime(changed.CommittedAt), Principal = changed.Principal ?? "", OverriddenGuards = changed.OverriddenGuards ?? "" };
                response.Changes.Changes_.AddRange(changed.Changes.Select(change => ToChange(change, withoutLargeValues)));
                break;
            case WatchEvent.Loading loading:
                response.Loading = new();
                response.Loading.Changes.AddRange(loading.Changes.Select(change => ToChange(change, withoutLargeValues)));
                break;
            case WatchEvent.Loaded loaded:
                response.Loaded = new() { Revision = loaded.Revision.Value };
                break;
            case WatchEvent.TooOld old:
                response.TooOld = new() { Oldest = old.Oldest.Value };
                break;
            case WatchEvent.KeyspaceDeleted:
                response.KeyspaceDeleted = new();
                break;
            default:
                response.Progress = new() { Revision = told.Cursor.Position.Revision.Value };
                break;
        }

        return response;
    }

    private static V1.Change ToChange(Change change, bool withoutLargeValues) => change switch
    {
        Change.Put put => new() { Put = ToEntry(put.Key, put.Entry, withoutLargeValues) },
        Change.Deleted deleted => new() { Delete = deleted.Key.ToBytes() },
        Change.PrefixDeleted deleted => new() { DeletePrefix = deleted.Prefix.ToBytes() },
        _ => throw new InvalidOperationException($"There is no form for a {change.GetType().Name}."),
    };
}
