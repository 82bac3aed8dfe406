using System.Text;
using Orleans.Concurrency;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Storage;

namespace Quicksilver.Grains;

/// <summary>Answers from one View, with the policies by which this node judges reads. Holds no state.</summary>
[StatelessWorker, Reentrant, GrainType(IIdentityGrain.Type)]
internal sealed class IdentityGrain(NodeContext node) : Grain, IIdentityGrain
{
    private readonly AccessGate _access = new(node);

    public ValueTask<string?> FindIssuer(string name)
    {
        using var view = node.Store.AcquireView();
        return new(PolicyOf(view).Trust.Issuers.GetValueOrDefault(name)?.ToString());
    }

    public ValueTask<PersonVerdict> Match(PersonRequest person)
    {
        using var view = node.Store.AcquireView();
        if ((person.Signer is { } signer && FindNewest(view, RevocationRows.Prefix + signer) is not null)
            || (person.IsSignerOther && _access.ForCertificates().Certificates == CertificateMode.Limited))
        {
            return new(new PersonVerdict([], null, null, [], 0, IsSignerRevoked: true));
        }

        var (policy, claims) = (PolicyOf(view), TokenClaims.OfJson(person.Claims));
        var matches = IssuersOf(policy.Trust, person.Issuer, claims).SelectMany(issuer => policy.Match(issuer, claims))
            .DistinctBy(match => match.Principal).OrderBy(match => match.Principal, StringComparer.Ordinal).ToList();
        var chosen = matches.FindAll(match => person.As is null || match.Principal == person.As);
        var caller = chosen.Count == 0
            ? null
            : CallerIdentity.OfUser(chosen.ConvertAll(match => (match.Principal, match.Credential)), person.Name);
        var used =
            from match in matches
            from rule in policy.Trust.RulesOf(match.Principal)
            where claims.FirstMissing(rule) is null
            from claim in rule.Claims
            select claim.Value;
        var signOut = FindNewest(view, SignOutRows.KeyOf(claims.Issuer ?? "", claims.ValuesOf("sub").FirstOrDefault("")));

        // A jump of the hub's time deletes the rows of sign-outs early, so its correction signs everybody out.
        var signedOut = Math.Max(SignOutRows.TimeOf(signOut), view.Corrections.LastAt.Value);
        return new(new PersonVerdict(
            [.. matches.Select(match => match.Principal)], caller, caller is null ? null : RightsOf(view, caller), [.. used.Distinct()],
            signedOut, IsSignerRevoked: false));
    }

    public ValueTask<CallerRights> Describe(CallerIdentity caller)
    {
        using var view = node.Store.AcquireView();
        return new(RightsOf(view, caller));
    }

    /// <summary>The rows that describe the same provider as the named one, and have an audience of the claims.</summary>
    private static IEnumerable<string> IssuersOf(TrustPolicy trust, string name, TokenClaims claims) =>
        !trust.Issuers.TryGetValue(name, out var named) || named.Url != claims.Issuer ? [] :
        from row in trust.Issuers
        where row.Value.Url == named.Url && row.Value.KeysUrl == named.KeysUrl && row.Value.Authorities.SequenceEqual(named.Authorities)
            && row.Value.Audiences.Intersect(claims.ValuesOf("aud")).Any()
        select row.Key;

    /// <summary>A principal that needs fresh data gets an answer too: each of its reads and changes is checked for that.</summary>
    private CallerRights RightsOf(View view, CallerIdentity caller)
    {
        var policy = PolicyOf(view);
        if (!policy.HasCredential(caller.Principal, caller.Credential))
        {
            throw new QuicksilverException(QuicksilverErrorCode.CredentialsNeeded, $"{CredentialId.Refusal}.");
        }

        var (who, rule) = (policy.Of(caller.Principal, _access.Now), policy.FindRule(caller.Principal, _access.Now));
        return new(
            Array.FindAll(Enum.GetValues<AdminOperation>(), operation => AdminRights.Permits(who, operation)),
            !who.IsReadOnly || AdminRights.Permits(who, AdminOperation.SteerCluster), rule?.MaxCalls, rule?.MaxWrites);
    }

    private AccessPolicy PolicyOf(View view) =>
        node.Store.Access.Of(view) ?? throw new QuicksilverException(QuicksilverErrorCode.NotYet, $"{AccessGate.NotHeld.Problem}.");

    /// <summary>The value of an access row, even if this node is paused and has not applied it.</summary>
    private byte[]? FindNewest(View view, string key)
    {
        var (wanted, page) = (Encoding.ASCII.GetBytes(key), new ByteWriter());
        node.Store.Access.ReadNewest(view, wanted, maxBytes: 1, page);
        var reader = new ByteReader(page.WrittenSpan);
        return reader.Remaining > 0 && AccessRowBlock.ReadRow(ref reader, out var value).SequenceEqual(wanted) ? value.ToArray() : null;
    }
}
