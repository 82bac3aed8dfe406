using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>
/// Tells a caller without credentials which cluster this is, and where to sign in. Invariant: it names no trust rule and no principal.
/// </summary>
internal sealed class LoginRoute(NodeContext node, HttpApi http)
{
    public const string Path = "/login";

    private readonly AccessGate _access = new(node);

    public Task AnswerAsync(HttpContext context) => http.AnswerAsync(context, async () =>
    {
        if (node.IsEmpty)
        {
            throw new QuicksilverException(QuicksilverErrorCode.Unavailable, $"{ReadHandler.NoData}. Use another node, or retry later.");
        }

        context.Response.Headers.CacheControl = "no-store";
        await HttpApi.WriteJsonAsync(context, HttpApi.Json, json =>
        {
            json.WriteString("cluster", node.Store.Progress.Cluster.ToString());
            json.WriteStartArray("issuers");
            var trust = _access.Current()?.Trust ?? TrustPolicy.Empty;
            foreach (var (name, issuer) in trust.Issuers.Where(named => named.Value.IsFor(node.Region.Value)))
            {
                json.WriteStartObject();
                json.WriteString("name", name);
                json.WriteString("url", issuer.Url);

                // The audience of an ID token is its client.
                json.WriteString("clientId", issuer.Audiences[0]);
                json.WriteStartArray("audiences");
                issuer.Audiences.ToList().ForEach(json.WriteStringValue);
                json.WriteEndArray();
                json.WriteStartArray("authorities");
                issuer.Authorities.ToList().ForEach(json.WriteStringValue);
                json.WriteEndArray();
                if (trust.Logins.TryGetValue(name, out var settings))
                {
                    json.WritePropertyName("settings");
                    JsonSerializer.Serialize(json, settings, JsonSerializerOptions.Web);
                }

                json.WriteEndObject();
            }

            json.WriteEndArray();
        }).ConfigureAwait(false);
    });
}
