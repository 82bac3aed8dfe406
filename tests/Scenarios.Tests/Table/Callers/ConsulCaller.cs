using System.Net;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Nodes;
using Quicksilver.Model;

namespace Quicksilver.Scenarios.Tests.Table.Callers;

/// <summary>Consul's KV reads, with a static secret. The port serves one keyspace, so the name of the keyspace is not sent.</summary>
internal sealed class ConsulCaller(NodeAddress at, Identity identity)
    : WebCaller(
        at.Consul, identity, identity.TokenFile is null ? "X-Consul-Token" : "Authorization",
        identity.TokenFile is null ? identity.Secret : $"Bearer {identity.Token}"), ICaller
{
    protected override bool IsAbsentKey(string body) => true;

    protected override QuicksilverErrorCode CodeOf(HttpStatusCode status, string body) => status switch
    {
        HttpStatusCode.Forbidden => QuicksilverErrorCode.CredentialsNeeded,
        HttpStatusCode.ServiceUnavailable when body.Contains("does not exist", StringComparison.Ordinal) => QuicksilverErrorCode.KeyspaceNotFound,
        HttpStatusCode.ServiceUnavailable => QuicksilverErrorCode.Unavailable,
        _ => QuicksilverErrorCode.Unspecified,
    };

    public async Task<string> IndexAsync(string key, CancellationToken stop) => (await ListAsync($"{key}?", stop)).Index;

    public Task<string?> GetAsync(string keyspace, string key, CancellationToken stop) => TextAsync(HttpMethod.Get, $"/v1/kv/{key}?raw", null, stop);

    public async Task<IReadOnlyDictionary<string, string>> ScanAsync(string keyspace, string prefix, CancellationToken stop) =>
        (await ListAsync($"{prefix}?recurse", stop)).Rows;

    public Task<string?> WatchAsync(string keyspace, string key, Mark from, CancellationToken stop) =>
        TextAsync(HttpMethod.Get, $"/v1/kv/{key}?raw&index={from.ConsulIndex}", null, stop);

    public async IAsyncEnumerable<IReadOnlyDictionary<string, string>> FollowAsync(
        string keyspace, string prefix, [EnumeratorCancellation] CancellationToken stop)
    {
        for (var index = "0"; ;)
        {
            (var rows, index) = await ListAsync($"{prefix}?recurse&index={index}", stop);
            yield return rows;
        }
    }

    private async Task<(Dictionary<string, string> Rows, string Index)> ListAsync(string target, CancellationToken stop)
    {
        using var response = await SendAsync(HttpMethod.Get, $"/v1/kv/{target}", null, stop);
        var rows = JsonNode.Parse(response.IsSuccessStatusCode ? await response.Content.ReadAsStringAsync(stop) : "[]")!.AsArray()
            .ToDictionary(row => (string)row!["Key"]!, row => Encoding.UTF8.GetString(Convert.FromBase64String((string)row!["Value"]!)));
        return (rows, response.Headers.GetValues("X-Consul-Index").Single());
    }
}
