using System.Collections.Concurrent;
using Quicksilver.Api;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>Finds the principals that the token of an outside issuer stands for. Safe for concurrent use.</summary>
internal sealed class OutsideTokenReader(IssuerKeyRing ring, TimeProvider time)
{
    /// <summary>Of all tokens that are remembered; then all are forgotten.</summary>
    private const int MaxKnownCharacters = 16 << 20;

    private const string Explain = "An administrator finds the cause with qs access explain";

    /// <summary>How long a request waits for an issuer. The fetch continues without it.</summary>
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(3);

    private readonly ConcurrentDictionary<(string Token, string? Principal), Known> _known = new();
    private int _knownCharacters;

    /// <summary>It holds only while the policies and the keys are the same.</summary>
    private sealed record Known(
        Authenticated Caller, DateTimeOffset Expires, WeakReference Policy, List<(IssuerKeys Issuer, SigningKeys? Keys)> Asked);

    /// <summary>
    /// Null for a token that is not of an issuer of this region. Throws <see cref="QuicksilverException"/>: CredentialsNeeded, or
    /// Unavailable if the node lacks the keys to decide.
    /// </summary>
    /// <param name="principal">That the caller has chosen; null for all that match.</param>
    public ValueTask<Authenticated?> AuthenticateAsync(string token, string? principal, AccessPolicy policy, bool isTls)
    {
        if (policy.Trust.Issuers.IsEmpty)
        {
            return default;
        }

        return isTls && _known.TryGetValue((token, principal), out var known) && known.Policy.Target == policy
            && known.Asked.TrueForAll(static asked => asked.Issuer.Keys == asked.Keys) && time.GetUtcNow() < known.Expires
            ? new(known.Caller)
            : new(CheckAsync(token, principal, policy, isTls));
    }

    /// <summary>For a token that no issuer of this region, and no key of a principal, has signed. Null if it names no issuer.</summary>
    public QuicksilverException? RefusalOfUnknown(string token) => Jwt.ClaimsOf(token) switch
    {
        { Issuer: { } url } claims when claims.Algorithm != "ES256" || url.StartsWith("https://", StringComparison.Ordinal) => Refuse(
            $"its issuer {claims.Describe("iss")} is not one of region '{ring.Region}'.{claims.AdviceOnIssuer} "
            + "Compare its URL and its regions with qs access list"),
        _ => null,
    };

    private async Task<Authenticated?> CheckAsync(string token, string? principal, AccessPolicy policy, bool isTls)
    {
        var claims = Jwt.ClaimsOf(token);
        var issuers = policy.Trust.Issuers.Where(named => named.Value.Url == claims?.Issuer && named.Value.IsFor(ring.Region)).ToList();
        if (claims is null || issuers.Count == 0)
        {
            return null;
        }

        if (!isTls || !TokenClaims.Algorithms.Contains(claims.Algorithm))
        {
            throw Refuse(isTls ? "its algorithm is not RS256, PS256 or ES256" : "that of an outside issuer is accepted over TLS only");
        }

        QuicksilverException? refusal = null;
        List<(string Issuer, TrustMatch Match)> found = [];
        List<(IssuerKeys, SigningKeys?)> asked = [];
        var until = claims.Expires ?? default;
        bool IsWanted(TrustMatch match) => principal is null || match.Principal == principal;

        // Kubernetes clusters have one URL and different keys. Those that have the key come first, so that a later one is waited for
        // only if it answers, and its rules would add a principal.
        foreach (var (name, issuer) in issuers.OrderBy(named => ring.Of(named.Key, named.Value).Keys?.Has(claims.KeyId) != true))
        {
            var (own, problem) = (ring.Of(name, issuer), claims.ProblemWith(issuer, time.GetUtcNow()));
            var matches = problem is null ? policy.Match(name, claims) : [];
            var isAccepted = found.Exists(one => IsWanted(one.Match));
            if (isAccepted && !matches.Exists(match => IsWanted(match) && !found.Exists(one => one.Match.Principal == match.Principal)))
            {
                continue;
            }

            var keys = await FindSignerAsync(token, claims, issuer, own, waits: !isAccepted || own.Problem is null).ConfigureAwait(false);
            asked.Add((own, keys ?? own.Keys));
            if (keys is null)
            {
                // It may have the key when it can be asked again.
                until = time.GetUtcNow() + IssuerKeys.RetryPeriod is var retry && retry < until ? retry : until;
                refusal ??= own.Keys is null || !own.Fetching.IsCompleted ? NoKeys(name) : null;
                continue;
            }

            found.AddRange(matches.Select(match => (name, match)));
            refusal = Refuse(problem ?? WhyNoMatch(claims, name, found.ConvertAll(one => one.Match.Principal)));
        }

        if (found.FindAll(one => IsWanted(one.Match)) is not [var first, ..] chosen)
        {
            throw refusal ?? Refuse("it was not signed with a key of its issuer. It may be truncated, or its key may have been retired");
        }

        var user = CallerIdentity.OfUser(
            chosen.ConvertAll(one => (one.Match.Principal, one.Match.Credential)), claims.UserOf(policy.Trust.Issuers[first.Issuer]));
        var caller = new Authenticated(user.Principal, user.Credential)
        {
            Writer = user.Writer, IsRegional = chosen.Exists(one => !policy.Trust.Issuers[one.Issuer].IsFor("hub")),
        };
        Remember(token, principal, new(caller, until, new(policy), asked));
        return caller;
    }

    /// <summary>Null if none of the issuer's keys has signed the token.</summary>
    private async Task<SigningKeys?> FindSignerAsync(string token, TokenClaims claims, Issuer issuer, IssuerKeys own, bool waits)
    {
        async Task<bool> IsSignerAsync(SigningKeys? keys) =>
            keys?.Has(claims.KeyId) == true && await keys.HaveSignedAsync(token, claims.KeyId).ConfigureAwait(false);
        var known = own.Keys;
        if (await IsSignerAsync(known).ConfigureAwait(false))
        {
            return known;
        }

        // Also for a known id: some issuers keep it when they replace the key.
        await own.Refresh(issuer, isMissed: true).WaitAsync(waits ? s_patience : TimeSpan.Zero, time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return own.Keys is var fetched && fetched != known && await IsSignerAsync(fetched).ConfigureAwait(false) ? fetched : null;
    }

    /// <summary>Invariant: a rejection names only the caller's own claims and principals. Anyone can get a token of some issuers.</summary>
    private static string WhyNoMatch(TokenClaims claims, string issuer, List<string> principals) => principals.Count == 0
        ? $"no trust rule of issuer '{issuer}' matches it; its claim 'sub' is {claims.Describe("sub")}.{claims.AdviceOnRules} {Explain}"
        : $"it stands for {string.Join(", ", principals.Distinct().Take(10))}, and not for the principal that was asked for";

    private void Remember(string token, string? principal, Known known)
    {
        if (Interlocked.Add(ref _knownCharacters, token.Length) > MaxKnownCharacters)
        {
            Volatile.Write(ref _knownCharacters, token.Length);
            _known.Clear();
        }

        _known[(token, principal)] = known;
    }

    private static QuicksilverException Refuse(string why) => new(QuicksilverErrorCode.CredentialsNeeded, $"The token is refused: {why}.");

    private static QuicksilverException NoKeys(string name) => new(
        QuicksilverErrorCode.Unavailable,
        $"This node cannot check the token, because issuer '{name}' has not given it the key. The node's log has the cause.");
}
