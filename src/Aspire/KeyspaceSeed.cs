using Aspire.Hosting;
using System.Net.Http.Json;

namespace Quicksilver.Aspire;

/// <summary>A keyspace and its first keys.</summary>
internal sealed record KeyspaceSeed(string Keyspace, IReadOnlyList<KeyValuePair<string, string>> Keys)
{
    /// <summary>Creates the keyspace and sets the keys in one transaction. Can be repeated.</summary>
    public async Task WriteAsync(HttpClient node, CancellationToken cancellation)
    {
        var path = new Uri($"/v1/{Uri.EscapeDataString(Keyspace)}", UriKind.Relative);
        await CheckAsync(node.PutAsync(path, null, cancellation), cancellation);
        if (Keys.Count > 0)
        {
            var transaction = new { mutations = Keys.Select(pair => new { put = pair.Key, value = pair.Value }) };
            await CheckAsync(node.PostAsJsonAsync(path, transaction, cancellation), cancellation);
        }
    }

    private async Task CheckAsync(Task<HttpResponseMessage> request, CancellationToken cancellation)
    {
        using var response = await request;
        if (!response.IsSuccessStatusCode)
        {
            throw new DistributedApplicationException(
                $"Cannot create and seed the keyspace '{Keyspace}': status {(int)response.StatusCode}, {await response.Content.ReadAsStringAsync(cancellation)}");
        }
    }
}
