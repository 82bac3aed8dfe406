using System.Text.Json;

namespace Quicksilver.Testing.Hosts;

/// <summary>The response to an HTTP request.</summary>
/// <param name="Status">0 if none came; <paramref name="Body"/> has the reason then.</param>
public sealed record HostAnswer(int Status, string Body, string? Session = null)
{
    public bool IsOk => Status is >= 200 and < 300;

    public JsonElement Json => JsonSerializer.Deserialize<JsonElement>(Body);

    public override string ToString() => Status == 0 ? Body : $"{Status} {Body.Trim()}";
}
