using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: the dashboard names itself to an issuer in one way only, because Okta rejects a request with two. Method: the code flow at an
/// issuer that records the request for the token.
/// </summary>
public sealed class ClientAuthenticationTests
{
    [Theory]
    [InlineData("client_secret_basic", "s", "Basic ZGFzaGJvYXJkOnM=", "")]
    [InlineData("client_secret_post", "s", "", "client_id=dashboard client_secret=s")]
    [InlineData("client_secret_basic", null, "", "client_id=dashboard")]
    public async Task Client_is_named_in_the_header_or_in_the_body(string method, string? secret, string header, string body)
    {
        await using var issuer = new TestIssuer();
        (string, string)? sent = null;
        issuer.Fault = async context =>
        {
            if (context.Request.Path == "/token")
            {
                var fields = (await context.Request.ReadFormAsync()).Where(field => field.Key is "client_id" or "client_secret");
                sent = ($"{context.Request.Headers.Authorization}", string.Join(' ', fields.Select(f => $"{f.Key}={f.Value}").Order()));
                return;
            }

            await context.Response.WriteAsJsonAsync(new JsonObject
            {
                ["issuer"] = issuer.Url, ["authorization_endpoint"] = $"{issuer.Url}/login", ["token_endpoint"] = $"{issuer.Url}/token",
                ["token_endpoint_auth_methods_supported"] = new JsonArray(method),
            });
        };
        await issuer.StartAsync();
        using var flow = new CodeFlow(
            Issuer.Read(Encoding.UTF8.GetBytes(issuer.Row))!, new("idp", "dashboard") { ClientSecret = secret }, TimeProvider.System);

        var (start, callback) = (Get("/signin"), Get(CodeFlow.CallbackPath));
        await flow.StartAsync(start, "/signin");
        var state = QueryHelpers.ParseQuery(new Uri(start.Response.Headers.Location!).Query)["state"];
        callback.Request.QueryString = new($"?code=c&state={state}");
        callback.Request.Headers.Cookie = string.Join("; ", start.Response.Headers.SetCookie.Select(cookie => cookie!.Split(';')[0]));
        await flow.FinishAsync(callback);

        Assert.Equal((header, body), sent);
    }

    private static DefaultHttpContext Get(string path) =>
        new() { Request = { Method = "GET", Scheme = "http", Host = new("127.0.0.1"), Path = path } };
}
