using System.Net;
using System.Security.Cryptography;
using System.Text.Json;
using Duende.IdentityModel.Client;
using Quicksilver.Api;

namespace Quicksilver.Cli.Login;

/// <summary>What <c>qs</c> asks an issuer, as a public client. Throws <see cref="LoginException"/>.</summary>
internal sealed class IssuerCalls(LoginIssuer issuer, HttpClient http, DiscoveryDocumentResponse document) : IDisposable
{
    public LoginIssuer Issuer => issuer;

    public HttpClient Http => http;

    public DiscoveryDocumentResponse Document => document;

    /// <summary>False for the issuers of pods and pipelines.</summary>
    public bool IsForPeople =>
        document.TokenEndpoint is not null && (document.AuthorizeEndpoint ?? document.DeviceAuthorizationEndpoint) is not null;

    /// <summary>Some issuers reject a scope that they do not know.</summary>
    public IEnumerable<string> DefaultScopes => document.ScopesSupported.Any()
        ? document.ScopesSupported.Intersect(["profile", "email", "groups", "offline_access"])
        : ["profile", "offline_access"];

    public static async Task<IssuerCalls> OpenAsync(LoginIssuer issuer, CancellationToken cancellation)
    {
        var http = Connect(issuer);
        try
        {
            // Entra ID and Google have endpoints on other hosts.
            using var request = new DiscoveryDocumentRequest
            {
                Address = issuer.Url, Policy = { ValidateEndpoints = false, RequireKeySet = false, AllowHttpOnLoopback = false },
            };
            var document = await AskAsync(http.GetDiscoveryDocumentAsync(request, cancellation), cancellation);
            cancellation.ThrowIfCancellationRequested();
            return document.IsError ? throw Unreachable(issuer, document) : new(issuer, http, document);
        }
        catch
        {
            http.Dispose();
            throw;
        }
    }

    /// <summary>The library throws if a request times out, which would look like an interruption by the person.</summary>
    public static async Task<T> AskAsync<T>(Task<T> request, CancellationToken cancellation)
        where T : ProtocolResponse, new()
    {
        try
        {
            return await request;
        }
        catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
        {
            return ProtocolResponse.FromException<T>(e);
        }
    }

    private static HttpClient Connect(LoginIssuer issuer)
    {
        try
        {
            return new IssuerClient(new(issuer.Url, []) { Authorities = issuer.Authorities }).Open(HttpsUrl(issuer.Url));
        }
        catch (Exception e) when (e is FormatException or CryptographicException or ArgumentException)
        {
            throw new LoginException($"The authorities of {NameOf(issuer)} are corrupted. Run 'qs login', if necessary with --ca.");
        }
    }

    public static Uri HttpsUrl(string? text) => Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme == Uri.UriSchemeHttps
        ? url
        : throw new LoginException($"The issuer's address '{LoginException.Shown(text)}' is not a URL with https://.");

    /// <summary>Addresses a request of this client.</summary>
    public T To<T>(string? endpoint, T request)
        where T : ProtocolRequest
    {
        (request.Address, request.ClientId) = (HttpsUrl(endpoint).AbsoluteUri, issuer.ClientId);
        request.ClientSecret = issuer.Settings?.PublicSecret;
        request.ClientCredentialStyle = ClientCredentialStyle.PostBody;
        return request;
    }

    /// <summary>Cannot be cancelled, because the issuer may already have replaced the refresh token.</summary>
    public async Task<LoginTokens> RenewAsync(LoginTokens old)
    {
        using var request = To(document.TokenEndpoint, new RefreshTokenRequest { RefreshToken = old.RefreshToken! });
        var answer = await AskAsync(http.RequestRefreshTokenAsync(request, CancellationToken.None), CancellationToken.None);
        if (answer.IsError)
        {
            // Without the description, in which some issuers quote the token.
            throw ErrorOf(answer) is { } error
                ? new LoginException($"The sign-in has ended: {NameOf(issuer)} does not renew it ({error}). Run 'qs login'.")
                : Unreachable(issuer, answer);
        }

        // A renewal need not have an ID token.
        var next = answer.RefreshToken is [_, ..] rotated ? rotated : old.RefreshToken;
        return LoginTokens.Of(issuer, answer.IdentityToken, next) ?? LoginTokens.Of(issuer, answer.AccessToken, next)
            ?? old with { RefreshToken = null };
    }

    /// <summary>Does nothing if the issuer does not offer it.</summary>
    public async Task RevokeAsync(string refreshToken, CancellationToken cancellation)
    {
        if (document.RevocationEndpoint is { } endpoint)
        {
            using var request = To(endpoint, new TokenRevocationRequest { Token = refreshToken, TokenTypeHint = "refresh_token" });
            if (await AskAsync(http.RevokeTokenAsync(request, cancellation), cancellation) is { IsError: true } answer)
            {
                throw Unreachable(issuer, answer);
            }
        }
    }

    /// <summary>The names of the claims that UserInfo has and the ID token lacks.</summary>
    public async Task<string[]> FindMissingClaimsAsync(TokenResponse tokens, CancellationToken cancellation)
    {
        if (document.UserInfoEndpoint is null || tokens.AccessToken is not [_, ..]
            || Jwt.ClaimsOf(tokens.IdentityToken!) is not { } has)
        {
            return [];
        }

        using var request = new UserInfoRequest { Address = HttpsUrl(document.UserInfoEndpoint).AbsoluteUri, Token = tokens.AccessToken };
        return await AskAsync(http.GetUserInfoAsync(request, cancellation), cancellation)
            is { IsError: false, Json: { ValueKind: JsonValueKind.Object } claims }
            ? [.. claims.EnumerateObject().Where(claim => claim.Value.ValueKind != JsonValueKind.Object && has.ValuesOf(claim.Name) is [])
                .Select(claim => LoginException.Shown(claim.Name))]
            : [];
    }

    /// <summary>The error code of OAuth; null if the issuer has not decided. Not all issuers send it with status 400.</summary>
    public static string? ErrorOf(ProtocolResponse answer) =>
        answer is { Json.ValueKind: JsonValueKind.Object, HttpStatusCode: < HttpStatusCode.InternalServerError }
        && answer.TryGet("error") is [_, ..] error && (answer.HttpStatusCode != HttpStatusCode.TooManyRequests || error == "slow_down")
            ? LoginException.Shown(error)
            : null;

    public LoginException Failure(ProtocolResponse answer) =>
        ErrorOf(answer) is { } error ? Refusal(error, answer.TryGet("error_description")) : Unreachable(issuer, answer);

    public LoginException Refusal(string error, string? description)
    {
        var why = LoginException.Shown(description is [_, ..] ? $"{error}: {description}" : error);
        return new(error switch
        {
            "access_denied" or "authorization_declined" => $"The sign-in was denied at {NameOf(issuer)} ({why}).",
            "expired_token" => "The sign-in was not confirmed in time, and has expired. Run 'qs login' again.",
            "invalid_scope" => $"A scope is not allowed at {NameOf(issuer)} ({why}). Name the scopes with --scope.",
            _ => $"The sign-in failed at {NameOf(issuer)} ({why}). It must know '{LoginException.Shown(issuer.ClientId)}' as a public "
                + "client, or the client needs --public-secret. --client-id names another client, and --device or --browser another flow.",
        });
    }

    private static string NameOf(LoginIssuer issuer) => $"the issuer {LoginException.Shown(issuer.Url)}";

    private static LoginException Unreachable(LoginIssuer issuer, ProtocolResponse answer)
    {
        var why = answer.Exception is OperationCanceledException ? "no answer in time" : answer.Exception?.GetBaseException().Message;
        return new(
            $"Cannot use {NameOf(issuer)} ({LoginException.Shown(why ?? answer.Error)}). "
            + "Retry later. A certificate of the cluster works without the issuer.",
            ExitCodes.Unavailable);
    }

    public void Dispose() => http.Dispose();
}
