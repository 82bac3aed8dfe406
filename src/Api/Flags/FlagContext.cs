using System.Text.Json;
using Quicksilver.FeatureManagement;

namespace Quicksilver.Api;

/// <summary>Reads for whom flags are evaluated.</summary>
internal static class FlagContext
{
    public const int MaxBodyBytes = 64 * 1024;

    // Each group is compared with those of each flag, and hashed with the user.
    private const int MaxGroups = 256;
    private const int MaxNameLength = 1_024;

    /// <summary>Reads the body of an OFREP request. Throws <see cref="BadRequestException"/>.</summary>
    public static FlagUser Parse(ReadOnlyMemory<byte> body)
    {
        if (body.IsEmpty)
        {
            return new(null, []);
        }

        try
        {
            using var json = JsonDocument.Parse(body, new() { AllowDuplicateProperties = false });
            if (json.RootElement.ValueKind != JsonValueKind.Object || json.RootElement.EnumerateObject().Any(field => field.Name is "targetingKey" or "groups"))
            {
                throw new BadRequestException("""The body must be an object such as {"context":{"targetingKey":"ada","groups":["staff"]}}.""");
            }

            return Field(json.RootElement, "context") switch
            {
                null => new(null, []),
                { ValueKind: JsonValueKind.Object } context => new(
                    Field(context, "targetingKey") is { } user ? NameOf(user, "targetingKey") : null, GroupsOf(Field(context, "groups")),
                    context.EnumerateObject().ToDictionary(field => field.Name, field => AttributeValues.Normalize(field.Value))),
                _ => throw new BadRequestException("context must be an object."),
            };
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new BadRequestException($"The body is not valid JSON: {e.Message}");
        }
    }

    private static JsonElement? Field(JsonElement fields, string name) => fields.TryGetProperty(name, out var value) && value.ValueKind != JsonValueKind.Null ? value : null;

    private static string[] GroupsOf(JsonElement? groups) => groups switch
    {
        null => [],
        { ValueKind: JsonValueKind.Array } list when list.GetArrayLength() > MaxGroups => throw new BadRequestException($"There are {list.GetArrayLength()} groups; the limit is {MaxGroups}."),
        { ValueKind: JsonValueKind.Array } list => [.. list.EnumerateArray().Select(group => NameOf(group, "Each of groups"))],
        { } one => [NameOf(one, "Each of groups")],
    };

    private static string NameOf(JsonElement value, string what) => value.ValueKind == JsonValueKind.String && value.GetString() is { Length: <= MaxNameLength } name
        ? name
        : throw new BadRequestException($"{what} must be a string of at most {MaxNameLength} characters.");
}
