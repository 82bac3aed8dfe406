using System.Collections.Concurrent;
using Quicksilver.Api;
using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Hosting;

/// <summary>Finds the principal that the token of an outside issuer stands for. Safe for concurrent use.</summary>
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
    private sealed record Known(Authenticated Caller, DateTimeOffset Expires, WeakReference Policy, IssuerKeys Issuer, SigningKeys Keys);

    /// <summary>
    /// Null for a token that is not of an issuer of this region. Throws <see cref="QuicksilverException"/>: CredentialsNeeded, or
    /// Unavailable if the node lacks the keys to decide.
    /// </summary>
    /// <param name="principal">That the caller has chosen; null for the only one that matches.</param>
    public ValueTask<Authenticated?> AuthenticateAsync(string token, string? principal, AccessPolicy policy, bool isTls)
    {
        if (policy.Trust.Issuers.IsEmpty)
        {
            return default;
        }

        return isTls && _known.TryGetValue((token, principal), out var known) && known.Policy.Target == policy
            && known.Issuer.Keys == known.Keys && time.GetUtcNow() < known.Expires
            ? new(known.Caller)
            : new(CheckAsync(token, principal, policy, isTls));
    }

    /// <summary>For a token that no issuer of this region, and no key of a principal, has signed. Null if it names no issuer.</summary>
    public QuicksilverException? RefusalOfUnknown(string token) => TokenClaims.Read(token) switch
    {
        { Issuer: { } url } claims when claims.Algorithm != "ES256" || url.StartsWith("https://", StringComparison.Ordinal) => Refuse(
            $"its issuer {claims.Describe("iss")} is not one of region '{ring.Region}'.{claims.AdviceOnIssuer} "
            + "Compare its URL and its regions with qs access list"),
        _ => null,
    };

    private async Task<Authenticated?> CheckAsync(string token, string? principal, AccessPolicy policy, bool isTls)
    {
        var claims = TokenClaims.Read(token);
        var issuers = policy.Trust.Issuers.Where(named => named.Value.Url == claims?.Issuer && named.Value.IsFor(ring.Region)).ToList();
        if (claims is null || issuers.Count == 0)
        {
            return null;
        }

        if (!isTls || !TokenClaims.Algorithms.Contains(claims.Algorithm))
        {
            throw Refuse(isTls ? "its algorithm is not RS256, PS256 or ES256" : "that of an outside issuer is accepted over TLS only");
        }

        // Kubernetes clusters have one URL and different keys. Those that have the key come first, so that no other one is waited for.
        QuicksilverException? refusal = null;
        foreach (var (name, issuer) in issuers.OrderBy(named => ring.Of(named.Key, named.Value).Keys?.Has(claims.KeyId) != true))
        {
            var own = ring.Of(name, issuer);
            if (await FindSignerAsync(token, claims, issuer, own).ConfigureAwait(false) is not { } keys)
            {
                refusal ??= own.Keys is null || !own.Fetching.IsCompleted ? NoKeys(name) : null;
                continue;
            }

            try
            {
                var caller = Choose(claims, name, principal, policy);
                Remember(token, principal, new(caller, claims.Expires!.Value, new(policy), own, keys));
                return caller;
            }
            catch (QuicksilverException e)
            {
                refusal = e;
            }
        }

        throw refusal ?? Refuse("it was not signed with a key of its issuer. It may be truncated, or its key may have been retired");
    }

    /// <summary>Null if none of the issuer's keys has signed the token.</summary>
    private async Task<SigningKeys?> FindSignerAsync(string token, TokenClaims claims, Issuer issuer, IssuerKeys own)
    {
        async Task<bool> IsSignerAsync(SigningKeys? keys) =>
            keys?.Has(claims.KeyId) == true && await keys.HaveSignedAsync(token, claims.KeyId).ConfigureAwait(false);
        var known = own.Keys;
        if (await IsSignerAsync(known).ConfigureAwait(false))
        {
            return known;
        }

        // Also for a known id: some issuers keep it when they replace the key.
        await own.Refresh(issuer, isMissed: true).WaitAsync(s_patience, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return own.Keys is var fetched && fetched != known && await IsSignerAsync(fetched).ConfigureAwait(false) ? fetched : null;
    }

    /// <summary>Invariant: a rejection names only the caller's own claims and principals. Anyone can get a token of some issuers.</summary>
    private Authenticated Choose(TokenClaims claims, string name, string? principal, AccessPolicy policy)
    {
        var issuer = policy.Trust.Issuers[name];
        if (claims.ProblemWith(issuer, time.GetUtcNow()) is { } problem)
        {
            throw Refuse(problem);
        }

        var matches = policy.Match(name, claims);
        var names = string.Join(", ", matches.Take(10).Select(match => match.Principal));
        return matches.FindAll(match => principal is null || match.Principal == principal) switch
        {
            [var one] => new(one.Principal, one.Credential) { Writer = Author.OfUser(one.Principal, claims.UserOf(issuer)) },
            _ when matches.Count == 0 => throw Refuse(
                $"no trust rule of issuer '{name}' matches it; its claim 'sub' is {claims.Describe("sub")}."
                + $"{claims.AdviceOnRules} {Explain}"),
            [] => throw Refuse($"it stands for {names}, and not for the principal that was asked for"),
            _ => throw Refuse(
                $"it stands for {names}. Choose one of these with --as, Principal or the header {RenewedToken.PrincipalHeader}"),
        };
    }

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
