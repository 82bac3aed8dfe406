using System.Net;
using System.Text.Json.Nodes;
using Microsoft.IdentityModel.Protocols;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;
using Quicksilver.Api;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>What the token endpoint has sent. Not a record, so that it never prints itself.</summary>
internal sealed class IssuerTokens(string? id, string? access, string? refresh)
{
    public string? Id => id;

    public string? Access => access;

    public string? Refresh => refresh;
}

/// <summary>
/// The dashboard's own requests to one issuer. They throw <see cref="SignInException"/> if it gives no usable answer. A browser that
/// leaves does not cancel them, because the issuer may have replaced the refresh token already. Safe for concurrent use.
/// </summary>
internal sealed class Backchannel : IDisposable
{
    /// <summary>How long a replaced refresh token still gets its answer. Issuers end a sign-in whose token is used twice.</summary>
    private static readonly TimeSpan s_grace = TimeSpan.FromSeconds(30);

    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private readonly List<(string Token, long At, Task<IssuerTokens?> Answer)> _refreshes = [];

    public Backchannel(Issuer issuer, DashboardSignIn signIn, TimeProvider time)
    {
        (_time, Authentication) = (time, new(signIn));
        Http = new IssuerClient(issuer).Open(new(issuer.Url), outer: Authentication);
        Discovery = new($"{issuer.Url.TrimEnd('/')}/.well-known/openid-configuration", new OpenIdConnectConfigurationRetriever(), Http);
    }

    public HttpClient Http { get; }

    public ClientAuthentication Authentication { get; }

    public ConfigurationManager<OpenIdConnectConfiguration> Discovery { get; }

    /// <summary>Null if the issuer rejects the token.</summary>
    public async Task<IssuerTokens?> RefreshAsync(string token)
    {
        Task<IssuerTokens?>? answer;
        lock (_gate)
        {
            _refreshes.RemoveAll(one => _time.GetElapsedTime(one.At) > s_grace);
            if ((answer = _refreshes.Find(one => one.Token == token).Answer) is null)
            {
                _refreshes.Add((token, _time.GetTimestamp(), answer = Task.Run(() => CallAsync(issuer => ExchangeAsync(issuer, token)))));
            }
        }

        IssuerTokens? tokens = null;
        try
        {
            return tokens = await answer.ConfigureAwait(false);
        }
        finally
        {
            lock (_gate)
            {
                _refreshes.RemoveAll(one => one.Answer == answer && (tokens?.Refresh ?? token) == token);
            }
        }
    }

    private async Task<IssuerTokens?> ExchangeAsync(OpenIdConnectConfiguration issuer, string token)
    {
        var request = new OpenIdConnectMessage { GrantType = OpenIdConnectGrantTypes.RefreshToken, RefreshToken = token };
        var (status, json) = await PostAsync(issuer, issuer.TokenEndpoint, request).ConfigureAwait(false);
        string? Text(string name) => json?[name]?.ToString() is { Length: > 0 } text ? text : null;
        return (status, Text("error")) switch
        {
            (HttpStatusCode.OK, null) when json is not null => new(Text("id_token"), Text("access_token"), Text("refresh_token")),
            (_, "invalid_client") => throw SignInException.Unavailable("The issuer rejects the dashboard's client ID or secret."),
            (>= HttpStatusCode.BadRequest and <= HttpStatusCode.Forbidden, not (null or "temporarily_unavailable" or "server_error")) =>
                null,
            _ => throw SignInException.Unavailable($"The issuer answers a renewal with status {(int)status}."),
        };
    }

    /// <summary>RFC 7009, if the issuer offers it.</summary>
    public Task RevokeAsync(string token) => CallAsync(async issuer =>
    {
        var request = new OpenIdConnectMessage { Parameters = { ["token"] = token, ["token_type_hint"] = "refresh_token" } };
        return issuer.RevocationEndpoint is { Length: > 0 } url ? await PostAsync(issuer, url, request).ConfigureAwait(false) : default;
    });

    /// <summary>Null if the issuer has no such endpoint.</summary>
    public Task<JsonObject?> ReadUserInfoAsync(string? accessToken, string subject) => CallAsync(async issuer =>
    {
        if (string.IsNullOrEmpty(issuer.UserInfoEndpoint) || accessToken is null)
        {
            return null;
        }

        using var request = new HttpRequestMessage(HttpMethod.Get, issuer.UserInfoEndpoint);
        request.Headers.Authorization = new("Bearer", accessToken);
        var (status, json) = await SendAsync(request).ConfigureAwait(false);
        return status != HttpStatusCode.OK ? throw SignInException.Unavailable($"The issuer's UserInfo answers with status {(int)status}.")
            : json?["sub"]?.ToString() != subject ? throw SignInException.Unavailable("The issuer's UserInfo is not about this user.")
            : json;
    });

    private async Task<(HttpStatusCode, JsonObject?)> PostAsync(OpenIdConnectConfiguration issuer, string url, OpenIdConnectMessage form)
    {
        Authentication.Prepare(issuer, form);
        using var request = new HttpRequestMessage(HttpMethod.Post, url) { Content = new FormUrlEncodedContent(form.Parameters) };
        return await SendAsync(request).ConfigureAwait(false);
    }

    private async Task<(HttpStatusCode, JsonObject?)> SendAsync(HttpRequestMessage request)
    {
        using var response = await Http.SendAsync(request).ConfigureAwait(false);
        using var body = new StreamReader(await response.Content.ReadAsStreamAsync().ConfigureAwait(false));
        return (response.StatusCode, PersonClaims.Read(await body.ReadToEndAsync().ConfigureAwait(false)));
    }

    private async Task<T> CallAsync<T>(Func<OpenIdConnectConfiguration, Task<T>> call)
    {
        try
        {
            return await call(await Discovery.GetConfigurationAsync().ConfigureAwait(false)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or InvalidOperationException or FormatException)
        {
            // That of a header that is not valid would quote the token.
            throw SignInException.Unavailable(e is FormatException
                ? "The issuer has sent a URL or a token of the wrong form."
                : $"The issuer does not answer: {e.GetBaseException().Message}");
        }
    }

    public void Dispose()
    {
        Http.Dispose();
        Authentication.Dispose();
    }
}
