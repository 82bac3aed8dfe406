using System.Text.Json;

namespace Quicksilver.Scenarios.Tests;

/// <summary>An answer to an OFREP request.</summary>
internal sealed record Ofrep(int Status, string Text, Dictionary<string, string> Headers)
{
    public JsonElement Json => JsonSerializer.Deserialize<JsonElement>(Text);

    /// <summary>Of a bulk evaluation.</summary>
    public string Keys => string.Join(' ', Json.GetProperty("flags").EnumerateArray().Select(flag => flag.GetProperty("key").GetString()));

    public string? Events => Json.TryGetProperty("eventStreams", out var streams) ? streams[0].GetProperty("endpoint").GetProperty("requestUri").GetString() : null;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public static string Context(string user, params string[] groups) => JsonSerializer.Serialize(new { context = new { targetingKey = user, groups, plan = 3 } });

    /// <param name="flag">Null for all.</param>
    public static Task<Ofrep> PostAsync(HttpClient http, string keyspace, string? flag, string body = "{}", params (string Name, string Value)[] headers) =>
        SendAsync(http, HttpMethod.Post, $"/flags/{keyspace}/ofrep/v1/evaluate/flags{(flag is null ? "" : $"/{flag}")}", body, headers);

    public static async Task<Ofrep> SendAsync(HttpClient http, HttpMethod method, string target, string? body = null, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(method, target) { Content = body is null ? null : new StringContent(body) };
        Array.ForEach(headers, header => request.Headers.TryAddWithoutValidation(header.Name, header.Value));
        using var response = await http.SendAsync(request, Stop);
        var all = response.Headers.Concat(response.Content.Headers).ToDictionary(header => header.Key, header => string.Join(", ", header.Value), StringComparer.OrdinalIgnoreCase);
        return new((int)response.StatusCode, (await response.Content.ReadAsStringAsync(Stop)).TrimEnd(), all);
    }

    /// <summary>The data of the next event; null at the end of the stream.</summary>
    public static async Task<JsonElement?> NextEventAsync(StreamReader events)
    {
        // Less than the time after which an event comes without a change.
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        limit.CancelAfter(TimeSpan.FromSeconds(45));
        while (await events.ReadLineAsync(limit.Token) is { } line)
        {
            if (line.StartsWith("data: ", StringComparison.Ordinal))
            {
                return JsonSerializer.Deserialize<JsonElement>(line[6..]);
            }
        }

        return null;
    }

    public void AssertIs(int status, string part) => Assert.True(Status == status && Text.Contains(part, StringComparison.Ordinal), $"Expected {status} with {part}, got {Status} {Text}");
}
