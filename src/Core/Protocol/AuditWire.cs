using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Core.Protocol;

/// <summary>As <see cref="Wire"/>, for the audit.</summary>
internal static class AuditWire
{
    public static AuditQuery ToWire(this AuditRequest request)
    {
        var query = new AuditQuery
        {
            Requirement = request.Requirement.ToWire(), Keyspace = request.Keyspace?.Value ?? "", Principal = request.Principal ?? "",
            Limit = request.Limit, WithAllKeys = request.WithAllKeys, PagesKeys = request.PagesKeys,
            KeysAfter = request.KeysAfter.ToBytes(), Prefix = request.Prefix.ToBytes(), Batch = request.Batch ?? "",
        };
        if (request.UpTo is { } upTo)
        {
            query.UpTo = upTo.Value;
        }

        return query;
    }

    public static AuditRequest ToRequest(this AuditQuery query, ReadRequirement requirement) => query.UpTo < 0
        ? throw new MalformedDataException("A revision is negative.")
        : new(requirement, NameOf(query.Keyspace), TextOf(query.Principal), query.HasUpTo ? new Revision(query.UpTo) : null, query.Limit)
        {
            WithAllKeys = query.WithAllKeys, PagesKeys = query.PagesKeys, KeysAfter = query.KeysAfter.ToPayload(),
            Prefix = query.Prefix.ToPayload(), Batch = TextOf(query.Batch),
        };

    public static AuditResponse ToWire(this AuditAnswer answer, uint status) => new()
    {
        Status = status, Context = answer.Context.ToWire(), Entries = { answer.Revisions.Select(ToEntry) }, Next = answer.Next.Value,
        HasMore = answer.HasMore, Oldest = answer.Oldest.Value, Problem = answer.Problem ?? "",
    };

    public static AuditAnswer ToAnswer(this AuditResponse response) => new(
        (ReadStatus)(byte)response.Status, response.Context.ToContext(), [.. response.Entries.Select(ToRevision)], new(response.Next),
        response.HasMore, new(response.Oldest), response.Problem.ToProblem());

    private static AuditResponse.Types.Entry ToEntry(AuditedRevision made)
    {
        var entry = new AuditResponse.Types.Entry
        {
            Revision = made.Revision.Value, Time = made.Time.Value, Principal = made.Principal ?? "", Keyspace = made.Keyspace?.Value ?? "",
            Keys = { made.Keys.Select(key => new AuditResponse.Types.Key { Kind = (uint)key.Kind, Name = key.Key.ToBytes() }) },
            KeyCount = made.KeyCount, OverriddenGuards = made.OverriddenGuards ?? "", Batch = made.Batch ?? "",
        };
        if (made is { PutCount: { } puts, DeleteCount: { } deletes })
        {
            (entry.PutCount, entry.DeleteCount) = (puts, deletes);
        }

        return entry;
    }

    private static AuditedRevision ToRevision(AuditResponse.Types.Entry entry) => new(
        new(entry.Revision), new(entry.Time), TextOf(entry.Principal), NameOf(entry.Keyspace),
        [.. entry.Keys.Select(key => new AuditedKey((ChangeKind)(byte)key.Kind, key.Name.ToPayload()))], entry.KeyCount)
    {
        OverriddenGuards = TextOf(entry.OverriddenGuards), Batch = TextOf(entry.Batch),
        PutCount = entry.HasPutCount ? entry.PutCount : null, DeleteCount = entry.HasDeleteCount ? entry.DeleteCount : null,
    };

    private static string? TextOf(string text) => text.Length == 0 ? null : text;

    private static KeyspaceName? NameOf(string text) => text.Length == 0 ? null : KeyspaceName.Parse(text);
}
