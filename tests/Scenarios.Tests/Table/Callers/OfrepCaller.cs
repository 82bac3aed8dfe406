using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;

namespace Quicksilver.Scenarios.Tests.Table.Callers;

/// <summary>Evaluates flags as a provider does, with a static secret. The value of a key is that of its flag's only variant.</summary>
internal sealed class OfrepCaller(NodeAddress at, Identity identity) : WebCaller(at.Http, identity, "Authorization", $"Bearer {identity.Secret}"), ICaller
{
    private const string Context = """{"context":{}}""";

    protected override bool IsAbsentKey(string body) => body.Contains("The flag does not exist", StringComparison.Ordinal);

    public async Task<string?> GetAsync(string keyspace, string key, CancellationToken stop) =>
        await TextAsync(HttpMethod.Post, $"/flags/{keyspace}/ofrep/v1/evaluate/flags/{key}", Context, stop) is { } flag
            ? (string?)JsonNode.Parse(flag)!["value"]
            : null;

    public async Task<IReadOnlyDictionary<string, string>> ScanAsync(string keyspace, string prefix, CancellationToken stop) =>
        JsonNode.Parse((await TextAsync(HttpMethod.Post, $"/flags/{keyspace}/ofrep/v1/evaluate/flags", Context, stop))!)!["flags"]!.AsArray()
            .ToDictionary(flag => (string)flag!["key"]!, flag => (string)flag!["value"]!);

    public async IAsyncEnumerable<IReadOnlyDictionary<string, string>> FollowAsync(
        string keyspace, string prefix, [EnumeratorCancellation] CancellationToken stop)
    {
        yield return await ScanAsync(keyspace, prefix, stop);
        using var response = await SendAsync(HttpMethod.Get, $"/flags/{keyspace}?watch", null, stop);
        using var events = new StreamReader(await response.Content.ReadAsStreamAsync(stop));
        while (await events.ReadLineAsync(stop) is { } line)
        {
            if (line.StartsWith("data: ", StringComparison.Ordinal))
            {
                yield return await ScanAsync(keyspace, prefix, stop);
            }
        }
    }
}
