using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Quicksilver.Dashboard;

/// <summary>Puts the claims of a <see cref="Person"/> together.</summary>
internal static class PersonClaims
{
    private static readonly string[] s_identity = ["iss", "aud", "sub"];

    /// <summary>They describe one token, and not its user.</summary>
    private static readonly string[] s_ofToken =
        ["exp", "iat", "nbf", "nonce", "jti", "at_hash", "c_hash", "s_hash", "auth_time", "sid", "session_state", "aio", "rh", "uti"];

    /// <summary>Of a JSON object or a JSON Web Token; null for any other text.</summary>
    public static JsonObject? Read(string text)
    {
        try
        {
            var options = new JsonDocumentOptions { AllowDuplicateProperties = false };
            var json = text.Contains('{', StringComparison.Ordinal)
                ? JsonNode.Parse(text, null, options)
                : JsonNode.Parse(Base64UrlEncoder.DecodeBytes(new JsonWebToken(text.Trim()).EncodedPayload), null, options);

            // Finds invalid escapes now.
            _ = json?.ToJsonString();
            return json as JsonObject;
        }
        catch (Exception e) when (e is JsonException or FormatException or InvalidOperationException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>Lists that both have are joined. For any other claim of both, the token wins.</summary>
    public static string Join(JsonObject token, JsonObject? userInfo)
    {
        var all = token.DeepClone().AsObject();
        foreach (var (name, value) in (userInfo ?? []).Where(claim => !s_identity.Contains(claim.Key)))
        {
            if (!all.TryAdd(name, value?.DeepClone()) && (all[name], value) is (JsonArray had, JsonArray more))
            {
                all[name] = new JsonArray([.. had.UnionBy(more, one => one?.ToJsonString()).Select(one => one?.DeepClone())]);
            }
        }

        Array.ForEach(s_ofToken, name => all.Remove(name));
        return all.ToJsonString();
    }

    /// <summary>The claims that identify the user, and of all others only some values.</summary>
    public static string Reduce(string claims, string[] values)
    {
        return Members(Read(claims)!, s_identity).ToJsonString();

        JsonObject Members(JsonObject json, string[] whole) => new(
            from member in json
            let kept = whole.Contains(member.Key) ? member.Value?.DeepClone() : Keep(member.Value)
            where kept is not (null or JsonObject { Count: 0 } or JsonArray { Count: 0 })
            select KeyValuePair.Create<string, JsonNode?>(member.Key, kept));

        JsonNode? Keep(JsonNode? node) => node switch
        {
            JsonObject json => Members(json, []),
            JsonArray list => new JsonArray([.. list.OfType<JsonValue>().Select(Keep).Where(one => one is not null)]),
            _ => values.Contains($"{node}") ? node?.DeepClone() : null,
        };
    }
}
