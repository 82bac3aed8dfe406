using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// The rows of <see cref="AccessRows.Keyspace"/> by which machines join. Their values are JSON. Neither key nor
/// value is that of a policy. See docs/internals/design/joining.md.
/// </summary>
internal static class JoinRows
{
    /// <summary>The ID of the token follows. The value is an <see cref="Invitation"/>.</summary>
    public const string InvitationPrefix = "invitation/";

    /// <summary>A <see cref="MachineKey"/> follows. The value is a <see cref="Machine"/>.</summary>
    public const string MachinePrefix = "machine/";

    /// <summary>Each admission rewrites this row on the condition of its revision, so two machines cannot get one name.</summary>
    public const string LastAdmission = "last-admission";

    /// <summary>The value is a <see cref="KnownHub"/>.</summary>
    public const string Hub = "hub";

    public static bool Has(string key) => key is Hub or LastAdmission || MachineKey.Parse(key) is not null
        || (key.StartsWith(InvitationPrefix, StringComparison.Ordinal) && KeyId.IsValid(key[InvitationPrefix.Length..]));

    /// <summary>Null if the bytes are not such a value.</summary>
    public static T? Read<T>(ReadOnlySpan<byte> json) where T : class
    {
        try
        {
            return JsonSerializer.Deserialize(json, TypeOf<T>());
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public static byte[] Write<T>(T value) => JsonSerializer.SerializeToUtf8Bytes(value, TypeOf<T>());

    private static JsonTypeInfo<T> TypeOf<T>() => (JsonTypeInfo<T>)JoiningJson.Default.GetTypeInfo(typeof(T))!;
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(Invitation))]
[JsonSerializable(typeof(Machine))]
[JsonSerializable(typeof(KnownHub))]
[JsonSerializable(typeof(LocalNode))]
[JsonSerializable(typeof(AdmissionRequest))]
[JsonSerializable(typeof(MachineFiles))]
[JsonSerializable(typeof(HubStanding))]
internal sealed partial class JoiningJson : JsonSerializerContext;
