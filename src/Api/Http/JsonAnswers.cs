using System.Text.Json;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>What answers have in common.</summary>
internal static class JsonAnswers
{
    /// <summary>Content type of an error (RFC 9457).</summary>
    public const string Problem = "application/problem+json";

    public static void Write(Utf8JsonWriter json, Key key, Entry entry)
    {
        json.WriteStartObject();
        json.WriteBytes("key", key.Span);
        Write(json, entry);
        json.WriteEndObject();
    }

    public static void Write(Utf8JsonWriter json, RowHead row)
    {
        json.WriteStartObject();
        json.WriteBytes("key", row.Key.Span);
        WriteRest(json, row.Revision, row.Metadata ?? default, row.ExpiresAt);
        json.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter json, Entry entry)
    {
        if (entry.IsLeftOut)
        {
            json.WriteNumber("length", entry.Length);
        }
        else
        {
            json.WriteBytes("value", entry.Value.Span);
        }

        WriteRest(json, entry.Revision, entry.Metadata, entry.ExpiresAt);
    }

    private static void WriteRest(Utf8JsonWriter json, Revision revision, ReadOnlyMemory<byte> metadata, DateTimeOffset? expires)
    {
        json.WriteNumber("revision", revision.Value);
        if (!metadata.IsEmpty)
        {
            json.WriteBytes("metadata", metadata.Span);
        }

        if (expires is { } at)
        {
            json.WriteString("expiresAt", at);
        }
    }

    public static void Write(Utf8JsonWriter json, KeyVersion version)
    {
        json.WriteStartObject();
        WriteAuthor(json, version.CommittedAt, version.Principal);
        if (version.Rollout != VersionOutcome.Unspecified)
        {
            json.WriteString("rollout", JsonNamingPolicy.CamelCase.ConvertName(version.Rollout.ToString()));
        }

        if (version.Entry is { } entry)
        {
            Write(json, entry);
        }
        else
        {
            json.WriteNumber("revision", version.Revision.Value);
            json.WriteBoolean("deleted", true);
        }

        json.WriteEndObject();
    }

    private static void WriteAuthor(Utf8JsonWriter json, DateTimeOffset? committedAt, string? principal)
    {
        if (committedAt is { } at)
        {
            json.WriteString("committedAt", at);
        }

        if (principal is not null)
        {
            json.WriteString("principal", principal);
        }
    }

    private static void WriteGuards(Utf8JsonWriter json, string? overridden)
    {
        if (overridden is not null)
        {
            json.WriteString("overriddenGuards", overridden);
        }
    }

    public static void Write(Utf8JsonWriter json, AuditEntry entry)
    {
        json.WriteStartObject();
        json.WriteNumber("revision", entry.Revision.Value);
        WriteAuthor(json, entry.CommittedAt, entry.Principal);
        if (entry.Keyspace is { } keyspace)
        {
            json.WriteString("keyspace", keyspace);
        }

        json.WriteStartArray("changes");
        foreach (var change in entry.Changes)
        {
            json.WriteStartObject();
            if (NameOf(change.Kind) is { } name)
            {
                json.WriteBytes(name, change.Key.Span);
            }
            else
            {
                json.WriteString("keyspace", change.Kind switch
                {
                    ChangeKind.KeyspaceCreated => "created",
                    ChangeKind.KeyspaceDeleted => "deleted",
                    _ => "updated",
                });
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteNumber("changeCount", entry.ChangeCount);
        if (entry is { PutCount: { } puts, DeleteCount: { } deletes })
        {
            json.WriteNumber("putCount", puts);
            json.WriteNumber("deleteCount", deletes);
        }

        if (entry.Batch is { } batch)
        {
            json.WriteString("batch", batch);
        }

        WriteGuards(json, entry.OverriddenGuards);
        json.WriteEndObject();
    }

    /// <summary>As in an event of a watch; null for a change of a keyspace.</summary>
    private static string? NameOf(ChangeKind kind) => kind switch
    {
        ChangeKind.Put => "put",
        ChangeKind.Deleted => "delete",
        ChangeKind.PrefixDeleted => "deletePrefix",
        _ => null,
    };

    /// <summary>The fields of an event of a watch.</summary>
    public static void Write(Utf8JsonWriter json, WatchEvent told)
    {
        if (told.Cursor != default)
        {
            json.WriteString("cursor", told.Cursor.ToString());
        }

        if (told.IsMove)
        {
            json.WriteBoolean("moved", true);
        }

        switch (told)
        {
            case WatchEvent.Changed changed:
                json.WriteNumber("revision", changed.Revision.Value);
                WriteAuthor(json, changed.CommittedAt, changed.Principal);
                WriteGuards(json, changed.OverriddenGuards);
                Write(json, changed.Changes);
                break;
            case WatchEvent.Progress:
                json.WriteNumber("revision", told.Cursor.Position.Revision.Value);
                break;
            case WatchEvent.Loading loading:
                Write(json, loading.Changes);
                break;
            case WatchEvent.Loaded loaded:
                json.WriteNumber("revision", loaded.Revision.Value);
                json.WriteBoolean("loaded", true);
                break;
            case WatchEvent.TooOld old:
                json.WriteString("end", "TooOld");
                json.WriteNumber("oldest", old.Oldest.Value);
                break;
            case WatchEvent.KeyspaceDeleted:
                json.WriteString("end", "KeyspaceDeleted");
                break;
        }
    }

    private static void Write(Utf8JsonWriter json, IReadOnlyList<Change> changes)
    {
        json.WriteStartArray("changes");
        foreach (var change in changes)
        {
            json.WriteStartObject();
            Write(json, change);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void Write(Utf8JsonWriter json, Change change)
    {
        switch (change)
        {
            case Change.Put put:
                json.WriteBytes("put", put.Key.Span);
                Write(json, put.Entry);
                break;
            case Change.Deleted deleted:
                json.WriteBytes("delete", deleted.Key.Span);
                break;
            case Change.PrefixDeleted deleted:
                json.WriteBytes("deletePrefix", deleted.Prefix.Span);
                break;
        }
    }

    public static void WriteProblem(Utf8JsonWriter json, int status, string code, string detail)
    {
        json.WriteNumber("status", status);
        json.WriteString("title", code);
        json.WriteString("detail", detail);
    }

    public static void WriteProblem(Utf8JsonWriter json, ApiError error)
    {
        WriteProblem(json, error.Http, error.Code, error.Message);
        if (error.Outcome != WriteOutcome.NotAWrite)
        {
            json.WriteString("outcome", error.Outcome.ToString());
        }

        if (error.Operation is { } id)
        {
            json.WriteString("operation", id.ToString());
        }

        if (error.Reasons != ErrorReasons.None)
        {
            json.WriteStartArray("reasons");
            foreach (var name in ReasonNames.Of(error.Reasons))
            {
                json.WriteStringValue(name);
            }

            json.WriteEndArray();
        }

        if (error.Reasons.HasFlag(ErrorReasons.Overridable))
        {
            json.WriteString("summary", KnownTexts.WithoutOverrideAdvice(error.Message));
        }
    }
}
