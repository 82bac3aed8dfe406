using System.Collections.Immutable;
using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>A principal that a token stands for, and the <see cref="CredentialId"/> of the rule that says so.</summary>
internal sealed record TrustMatch(string Principal, string Credential);

/// <summary>The part of an <see cref="AccessPolicy"/> that says whose tokens stand for which principal. Immutable.</summary>
/// <param name="Issuers">By name.</param>
/// <param name="Rules">By principal.</param>
internal sealed record TrustPolicy(
    ImmutableSortedDictionary<string, Issuer> Issuers, ImmutableSortedDictionary<string, List<TrustRule>> Rules)
{
    public const int MaxIssuers = 100;

    public static TrustPolicy Empty { get; } = new(
        ImmutableSortedDictionary.Create<string, Issuer>(StringComparer.Ordinal),
        ImmutableSortedDictionary.Create<string, List<TrustRule>>(StringComparer.Ordinal));

    /// <summary>By the name of the issuer. They decide nothing about a token.</summary>
    public ImmutableDictionary<string, LoginSettings> Logins { get; init; } = ImmutableDictionary<string, LoginSettings>.Empty;

    public IEnumerable<string> Keys =>
        Issuers.Keys.Select(name => AccessRows.IssuerPrefix + name).Concat(Rules.Keys.Select(name => AccessRows.TrustPrefix + name))
            .Concat(Logins.Keys.Select(name => LoginSettings.Prefix + name));

    public static bool IsOfLogin(ReadOnlySpan<byte> key) => NameOf(key, LoginSettings.Prefix) is not null;

    public static bool Has(ReadOnlySpan<byte> key) =>
        (NameOf(key, AccessRows.IssuerPrefix) ?? NameOf(key, AccessRows.TrustPrefix)) is not null || IsOfLogin(key);

    private static string? NameOf(ReadOnlySpan<byte> key, string prefix) =>
        Encoding.Latin1.GetString(key) is var text && text.StartsWith(prefix, StringComparison.Ordinal)
        && Names.IsValid(text[prefix.Length..])
            ? text[prefix.Length..]
            : null;

    /// <summary>The same after a put of one of its keys. An empty value, or one that cannot be read, removes the row.</summary>
    public TrustPolicy With(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (NameOf(key, AccessRows.IssuerPrefix) is { } name)
        {
            return this with { Issuers = Issuer.Read(value) is { } issuer ? Issuers.SetItem(name, issuer) : Issuers.Remove(name) };
        }

        if (NameOf(key, LoginSettings.Prefix) is { } of)
        {
            return this with { Logins = LoginSettings.Read(value) is { } settings ? Logins.SetItem(of, settings) : Logins.Remove(of) };
        }

        var principal = NameOf(key, AccessRows.TrustPrefix)!;
        return this with { Rules = TrustRule.ReadAll(value) is [_, ..] rules ? Rules.SetItem(principal, rules) : Rules.Remove(principal) };
    }

    /// <summary>Why a row must not be put, or null. This is the policy after the put.</summary>
    public string? ProblemOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (NameOf(key, AccessRows.IssuerPrefix) is { } name)
        {
            return Issuer.Read(value) is null ? $"The row of issuer '{name}' is invalid or too large. Write it with qs access issuer add."
                : Issuers.Count > MaxIssuers ? $"There are {Issuers.Count} issuers; the limit is {MaxIssuers}."
                : null;
        }

        if (IsOfLogin(key))
        {
            return LoginSettings.Read(value) is null || Logins.Count > MaxIssuers
                ? "The settings for qs login are invalid, too large or too many. Write them with qs access issuer add."
                : null;
        }

        return TrustRule.ReadAll(value) is not [_, ..]
            ? $"The trust rules of a principal are invalid, or exceed {AccessRule.MaxLines} lines or {AccessRule.MaxBytes} bytes."
            : Rules.Count > AccessPolicy.MaxRows ? $"{Rules.Count} principals have trust rules; the limit is {AccessPolicy.MaxRows}."
            : null;
    }

    /// <summary>Invariant: it accepts no token that this policy or the later one rejects.</summary>
    public TrustPolicy NarrowedBy(TrustPolicy later)
    {
        var (issuers, rules) = (Empty.Issuers.ToBuilder(), Empty.Rules.ToBuilder());
        foreach (var (name, issuer) in Issuers)
        {
            if (later.Issuers.TryGetValue(name, out var other) && issuer.NarrowedBy(other) is { } narrowed)
            {
                issuers[name] = narrowed;
            }
        }

        foreach (var (principal, own) in Rules)
        {
            rules[principal] = TrustRule.Intersect(own, later.RulesOf(principal));
        }

        return this with { Issuers = issuers.ToImmutable(), Rules = rules.ToImmutable() };
    }

    public IReadOnlyList<TrustRule> RulesOf(string principal) => Rules.GetValueOrDefault(principal) ?? [];

    /// <param name="region">Only of its issuers; null for all.</param>
    public IEnumerable<string> CredentialsOf(string principal, string? region = null) =>
        from rule in RulesOf(principal)
        let issuer = Issuers.GetValueOrDefault(rule.Issuer)
        where issuer is not null && (region is null || issuer.IsFor(region))
        from audience in issuer.Audiences
        select CredentialOf(issuer, audience, rule);

    /// <summary>In the order of their names. The principals need not exist.</summary>
    /// <param name="name">Of the issuer whose signature the token has, and which has no <see cref="TokenClaims.ProblemWith"/>.</param>
    public IEnumerable<TrustMatch> Match(string name, TokenClaims token)
    {
        var issuer = Issuers[name];
        var audience = issuer.Audiences.Intersect(token.ValuesOf("aud")).First();
        return from principal in Rules
               let rule = principal.Value.Find(one => one.Issuer == name && token.FirstMissing(one) is null)
               where rule is not null
               select new TrustMatch(principal.Key, CredentialOf(issuer, audience, rule));
    }

    /// <summary>The credential ID of the tokens of an outside issuer that are for one audience and match one rule.</summary>
    private static string CredentialOf(Issuer issuer, string audience, TrustRule rule) =>
        KeyId.Of($"trust {RowWords.Escape(issuer.Url)} {RowWords.Escape(audience)} {rule}");
}
