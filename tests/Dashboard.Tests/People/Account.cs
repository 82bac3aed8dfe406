using System.Collections.Concurrent;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>The user whom a <see cref="TestIssuer"/> signs in without a question. Each refresh token is valid once.</summary>
internal sealed class Account(TestIssuer issuer, string name)
{
    /// <summary>Of the ID token, as for <see cref="TestIssuer.Sign"/>.</summary>
    public string Claims { get; set; } = $"'groups':['{name}']";

    /// <summary>Null for an endpoint that fails.</summary>
    public string? UserInfo { get; set; } = $"'sub':'{name}'";

    /// <summary>0 for no refresh token.</summary>
    public int RefreshBytes { get; set; } = 32;

    public bool IsRemoved { get; set; }

    public bool IsIssuerDown { get; set; }

    /// <summary>Those that are valid.</summary>
    public ConcurrentDictionary<string, bool> RefreshTokens { get; } = new();

    /// <summary>Of each visit of a browser.</summary>
    public ConcurrentQueue<string> Prompts { get; } = new();

    /// <summary>For <see cref="TestIssuer.Fault"/>.</summary>
    public Task? Answer(HttpContext context) => context.Request.Path == "/keys" ? null : AnswerAsync(context.Request, context.Response);

    private async Task AnswerAsync(HttpRequest request, HttpResponse response)
    {
        var (query, form) = (request.Query, request.HasFormContentType ? await request.ReadFormAsync() : FormCollection.Empty);
        if (request.Path == "/authorize")
        {
            Prompts.Enqueue($"{query["prompt"]}");
            var result = IsRemoved ? "error=login_required" : $"code={query["nonce"]}";
            response.Redirect($"{query["redirect_uri"]}?state={query["state"]}&{result}");
            return;
        }

        var (status, members) = request.Path.Value switch
        {
            _ when IsIssuerDown => (503, ""),
            "/token" when form.ContainsKey("code") => (200, Tokens($"{Claims},'nonce':'{form["code"]}'")),
            "/token" when !IsRemoved && RefreshTokens.TryRemove($"{form["refresh_token"]}", out _) => (200, Tokens(Claims)),
            "/token" => (400, "'error':'invalid_grant'"),
            "/revoke" => (RefreshTokens.TryRemove($"{form["token"]}", out _) ? 200 : 400, ""),
            "/userinfo" => UserInfo is not null && request.Headers.Authorization == "Bearer access" ? (200, UserInfo) : (500, ""),
            _ => (200, $"""
                'issuer':'{issuer.Url}','jwks_uri':'{issuer.Url}/keys','authorization_endpoint':'{issuer.Url}/authorize',
                'token_endpoint':'{issuer.Url}/token','userinfo_endpoint':'{issuer.Url}/userinfo',
                'revocation_endpoint':'{issuer.Url}/revoke'
                """),
        };
        (response.StatusCode, response.ContentType) = (status, "application/json");
        await response.WriteAsync($"{{{members.Replace('\'', '"')}}}");
    }

    private string Tokens(string claims)
    {
        var id = issuer.Sign(name, $"{claims},'iat':{TimeProvider.System.GetUtcNow().ToUnixTimeSeconds()}", seconds: 20 * 3_600);
        var refresh = Convert.ToBase64String(RandomNumberGenerator.GetBytes(RefreshBytes));
        return $"'token_type':'Bearer','access_token':'access','id_token':'{id}'"
            + (RefreshBytes > 0 && RefreshTokens.TryAdd(refresh, true) ? $",'refresh_token':'{refresh}'" : "");
    }
}
