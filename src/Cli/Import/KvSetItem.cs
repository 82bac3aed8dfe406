using System.Text.Json;

namespace Quicksilver.Cli.Import;

/// <summary>One item of what Azure App Configuration exports.</summary>
/// <param name="Prefix">Its label with a slash; empty if it has none.</param>
/// <param name="ContentType">In lower case.</param>
internal sealed record KvSetItem(long Line, string Prefix, string Key, string Value, string ContentType)
{
    private const string FlagMarker = ".appconfig.featureflag/";
    private const string Vendor = "application/vnd.microsoft.appconfig.";

    /// <summary>Throws <see cref="FormatException"/> with the reason.</summary>
    public static KvSetItem Of(JsonElement row, long line)
    {
        var key = ForeignRows.Text(row, "key") ?? throw new FormatException("it has no key");

        // The service writes a missing label as a zero byte in some places.
        var prefix = ForeignRows.Text(row, "label") is { } label and not ("" or "\0") ? label + "/" : "";
        var type = ForeignRows.Text(row, "content_type") ?? ForeignRows.Text(row, "contentType") ?? "";
        return new(line, prefix, key, ForeignRows.Text(row, "value") ?? "", type.ToLowerInvariant());
    }

    public bool IsFlag => Key.StartsWith(FlagMarker, StringComparison.Ordinal) || MediaType == Vendor + "ff+json";

    public string FlagKey => Key.StartsWith(FlagMarker, StringComparison.Ordinal) ? Key[FlagMarker.Length..] : Key;

    public bool IsReference => MediaType == Vendor + "keyvaultref+json" || ContentType.Contains("/snapshot-ref", StringComparison.Ordinal);

    public bool IsJson => MediaType.Split('/') is ["application", var subtype] && subtype.Split('+').Contains("json");

    private string MediaType => ContentType.Split(';')[0].Trim();

    /// <summary>Null if the value is not JSON.</summary>
    public JsonElement? TryParse(JsonDocumentOptions options)
    {
        try
        {
            return JsonElement.Parse(Value, options);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
