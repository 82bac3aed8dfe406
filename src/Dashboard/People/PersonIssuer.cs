using System.Text.Json.Nodes;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>The issuer of this dashboard, and what its tokens say of a person. Throws <see cref="SignInException"/>.</summary>
internal sealed class PersonIssuer(DashboardOptions options, NodeVerdicts nodes, CookieSeal seal, TimeProvider time) : IDisposable
{
    private const int MaxNameLength = 100;

    private readonly Lock _gate = new();
    private CodeFlow? _flow;

    /// <summary>For the issuer's row as it is now.</summary>
    public async Task<CodeFlow> FlowAsync(CancellationToken cancellation)
    {
        var signIn = options.SignIn ?? throw RouteCall.NotFound();
        var issuer = await nodes.FindIssuerAsync(cancellation).ConfigureAwait(false)
            ?? throw SignInException.Unavailable($"There is no issuer '{signIn.Issuer}'. Add it with qs access issuer add.");
        lock (_gate)
        {
            // The one before is not disposed, as a sign-in may still use it. Its idle connections close by themselves.
            return _flow = _flow?.Issuer.ToString() == issuer.ToString() ? _flow : new(issuer, signIn, time);
        }
    }

    /// <summary>Also returns why UserInfo was not read, or null. That is not a failure, as the ID token may be enough.</summary>
    /// <param name="tokens">Received from the issuer over TLS, which authenticates them (OpenID Connect Core, section 3.1.3.7).</param>
    public async Task<(Person Person, string? Problem)> ReadAsync(CodeFlow flow, IssuerTokens tokens)
    {
        var (issuer, now) = (flow.Issuer, time.GetUtcNow());
        var token = PersonClaims.Read(tokens.Id ?? "") ?? throw new SignInException("The issuer's ID token cannot be read.");
        var said = TokenClaims.OfJson(token.ToJsonString());
        var wrong = said.Issuer != issuer.Url ? $"it is of {said.Describe("iss")}, not of {issuer.Url}" : said.ProblemWith(issuer, now);
        if (wrong is not null)
        {
            throw new SignInException($"The token is refused: {wrong}.");
        }

        (JsonObject? more, string? problem) = (null, null);
        try
        {
            more = await flow.Backchannel.ReadUserInfoAsync(tokens.Access, $"{token["sub"]}").ConfigureAwait(false);
        }
        catch (SignInException e)
        {
            problem = e.Message;
        }

        var claims = PersonClaims.Join(token, more);
        var name = string.Concat(TokenClaims.OfJson(claims).UserOf(issuer).EnumerateRunes().Take(MaxNameLength));
        var person = new Person(name, claims, now.ToUnixTimeMilliseconds(), now)
        {
            Refresh = Protect(issuer, tokens.Refresh), NeedsUserInfo = claims != PersonClaims.Join(token, null), Signer = seal.Signer,
        };
        return (person, problem);
    }

    /// <summary>Invariant: the URL is part of the key, so a refresh token is never sent to another issuer.</summary>
    public string? Protect(Issuer issuer, string? refreshToken) => refreshToken is null ? null : seal.Encrypt(refreshToken, issuer.Url);

    /// <summary>Null if there is none, or this dashboard cannot read it.</summary>
    public string? RefreshTokenOf(Issuer issuer, Person person) => person.Refresh is { } text ? seal.Decrypt(text, issuer.Url) : null;

    public void Dispose() => _flow?.Dispose();
}
