using System.Text.Json;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>A transaction in JSON.</summary>
internal static class JsonTransaction
{
    private static readonly JsonDocumentOptions Options = new() { MaxDepth = 8 };

    /// <summary>Throws <see cref="BadRequestException"/>, and <see cref="ArgumentException"/> for what is over a limit.</summary>
    public static (List<Condition> Conditions, List<Mutation> Mutations) Read(ReadOnlyMemory<byte> body)
    {
        try
        {
            using var json = JsonDocument.Parse(body, Options);
            var fields = new JsonFields(json.RootElement, "the transaction");
            var (conditions, mutations) = (fields.List("conditions", "condition"), fields.List("mutations", "mutation"));
            fields.ThrowIfUnknown();
            return ([.. conditions.Select(ReadCondition)], [.. mutations.Select(ReadMutation)]);
        }
        catch (JsonException e)
        {
            throw new BadRequestException($"The body is not valid JSON: {e.Message}");
        }
    }

    private static Condition ReadCondition(JsonFields fields)
    {
        var (key, prefix) = (fields.Key("key"), fields.Key("prefix"));
        var (isAbsent, revision, since) = (fields.Flag("absent"), fields.Revision("revision"), fields.Revision("unchangedSince"));
        fields.ThrowIfUnknown();
        return (key, prefix, isAbsent, revision, since) switch
        {
            ({ } one, null, true, null, null) => Condition.Absent(one),
            ({ } one, null, false, { } exact, null) => Condition.RevisionIs(one, exact),
            ({ } one, null, false, null, { } then) => Condition.UnchangedSince(one, then),
            (null, { } many, false, null, { } then) => Condition.PrefixUnchangedSince(many, then),
            _ => throw new BadRequestException($"{fields.Place} must have a key with absent, revision or unchangedSince, or a prefix with unchangedSince."),
        };
    }

    private static Mutation ReadMutation(JsonFields fields)
    {
        var (put, delete, prefix) = (fields.Key("put"), fields.Key("delete"), fields.Key("deletePrefix"));
        var (value, metadata, timeToLive) = (fields.Bytes("value"), fields.Bytes("metadata"), fields.Seconds("ttl"));
        fields.ThrowIfUnknown();
        return (put, delete, prefix, value) switch
        {
            ({ } key, null, null, { } bytes) => Mutation.Put(key, bytes, metadata, timeToLive),
            (null, { } key, null, null) when metadata is null && timeToLive is null => Mutation.Delete(key),
            (null, null, { } key, null) when metadata is null && timeToLive is null => Mutation.DeletePrefix(key),
            _ => throw new BadRequestException($"{fields.Place} must have put with value, or delete, or deletePrefix."),
        };
    }
}
