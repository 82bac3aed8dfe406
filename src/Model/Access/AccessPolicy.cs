using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// Who may do what: the rows of the keyspace <see cref="Keyspace"/>. A function of these rows alone, so that every node that has the same state judges
/// alike. Immutable.
/// </summary>
internal sealed class AccessPolicy : IRowPolicy<AccessPolicy>
{
    /// <inheritdoc/>
    public static KeyspaceName Keyspace => AccessRows.Keyspace;

    /// <summary>Most principals and roles together.</summary>
    public const int MaxRows = 10_000;

    /// <summary>The revocations of all machines fit into one transaction.</summary>
    public const int MaxMachines = 5_000;

    public const string PrincipalPrefix = AccessRows.PrincipalPrefix;
    public const string RolePrefix = AccessRows.RolePrefix;

    /// <summary>The problem of a key that has no meaning, or none at the hub's feature level.</summary>
    internal static string UnknownRow => $"Keys of '{Keyspace}' are {PrincipalPrefix}NAME and {RolePrefix}NAME.";

    /// <summary>Most grants of a principal, those of its roles included: each write of many keys is compared with them at apply.</summary>
    public const int MaxGrants = 200;

    /// <summary>Sets of principals whose members are remembered. Further ones are parsed for each request.</summary>
    private const int MaxKnownSets = 10_000;

    /// <inheritdoc/>
    public static AccessPolicy Empty { get; } = new(
        ImmutableDictionary<string, AccessRule>.Empty.WithComparers(StringComparer.Ordinal),
        ImmutableDictionary<string, string>.Empty.WithComparers(StringComparer.Ordinal), TrustPolicy.Empty, mode: null,
        ImmutableSortedDictionary<string, MachineKey>.Empty.WithComparers(StringComparer.Ordinal));

    private readonly ImmutableDictionary<string, AccessRule> _rows;

    // Whose each public key is.
    private readonly ImmutableDictionary<string, string> _owners;

    // What was put together of rows, until these change.
    private readonly ConcurrentDictionary<string, Principal> _principals = new(StringComparer.Ordinal);

    // The ids of the keys of the principals that were asked for.
    private ConcurrentDictionary<string, string[]>? _credentials;

    // The same for the members of sets.
    private ConcurrentDictionary<string, string[]>? _members;

    private AccessPolicy(
        ImmutableDictionary<string, AccessRule> rows, ImmutableDictionary<string, string> owners, TrustPolicy trust, CertificateMode? mode,
        ImmutableSortedDictionary<string, MachineKey> machines) =>
        (_rows, _owners, Trust, StoredMode, Machines) = (rows, owners, trust, mode, machines);

    /// <summary>The machines that have joined, in the order of their rows.</summary>
    public ImmutableSortedDictionary<string, MachineKey> Machines { get; }

    /// <summary>Of all principals, in no order.</summary>
    public IEnumerable<string> PublicKeys => _owners.Keys;

    public TrustPolicy Trust { get; }

    public CertificateMode Certificates => StoredMode ?? CertificateMode.All;

    /// <summary>Null for a hub that was formed without TLS or by an earlier version, until an administrator chooses a mode.</summary>
    public CertificateMode? StoredMode { get; }

    /// <summary>Names of principals and roles with their rows, in order.</summary>
    public IEnumerable<KeyValuePair<string, AccessRule>> Rows => _rows.OrderBy(row => row.Key, StringComparer.Ordinal);

    /// <summary>The same after a put. A row that cannot be read gives nobody a right.</summary>
    public AccessPolicy WithPut(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (TrustPolicy.Has(key))
        {
            return new(_rows, _owners, Trust.With(key, value), StoredMode, Machines);
        }

        if (MachineKey.Parse(Encoding.Latin1.GetString(key)) is { } machine)
        {
            return new(_rows, _owners, Trust, StoredMode, Machines.SetItem(machine.ToString(), machine));
        }

        if (CertificateRow.Is(key))
        {
            return new(_rows, _owners, Trust, CertificateRow.Read(Encoding.Latin1.GetString(value)) ?? CertificateMode.Limited, Machines);
        }

        return NameOf(key) is { } name && AccessRule.TryParse(value, out var rule, out _)
            ? new(
                _rows.SetItem(name, rule), WithoutKeysOf(name).SetItems(rule.Keys.Select(owned => KeyValuePair.Create(owned, name))), Trust,
                StoredMode, Machines)
            : WithDelete(key);
    }

    public AccessPolicy WithDelete(ReadOnlySpan<byte> key)
    {
        if (TrustPolicy.Has(key))
        {
            return new(_rows, _owners, Trust.With(key, default), StoredMode, Machines);
        }

        if (CertificateRow.Is(key))
        {
            return new(_rows, _owners, Trust, mode: null, Machines);
        }

        var name = Encoding.Latin1.GetString(key);
        return _rows.ContainsKey(name) || Machines.ContainsKey(name)
            ? new(_rows.Remove(name), WithoutKeysOf(name), Trust, StoredMode, Machines.Remove(name))
            : this;
    }

    private ImmutableDictionary<string, string> WithoutKeysOf(string name) => _rows.TryGetValue(name, out var rule)
        ? _owners.RemoveRange(rule.Keys.Where(key => _owners.TryGetValue(key, out var owner) && owner == name))
        : _owners;

    public AccessPolicy WithDeletedPrefix(ReadOnlySpan<byte> prefix)
    {
        var text = Encoding.Latin1.GetString(prefix);
        return _rows.Keys.Concat(Trust.Keys).Concat(Machines.Keys).Append(CertificateRow.Key)
            .Where(name => name.StartsWith(text, StringComparison.Ordinal))
            .Aggregate(this, (policy, name) => policy.WithDelete(Encoding.Latin1.GetBytes(name)));
    }

    private static string? NameOf(ReadOnlySpan<byte> key)
    {
        var name = Encoding.Latin1.GetString(key);
        var start = name.StartsWith(PrincipalPrefix, StringComparison.Ordinal) ? PrincipalPrefix.Length : name.StartsWith(RolePrefix, StringComparison.Ordinal) ? RolePrefix.Length : 0;
        return start > 0 && Names.IsValid(name[start..]) ? name : null;
    }

    /// <summary>Why these mutations must not be made, or null: what cannot be read would take somebody's rights without a word.</summary>
    /// <param name="checksPrincipals">Whether a role must not become too large for a principal who has it. His last rights would not count.</param>
    /// <param name="takesRevocations">Whether <see cref="RevocationRows"/> may be put.</param>
    /// <param name="takesEvaluate">Whether the feature level has <see cref="AccessRight.Evaluate"/>. If not, a row with it is rejected.</param>
    /// <param name="takesTrust">Whether the rows of a <see cref="TrustPolicy"/> may be put.</param>
    /// <param name="takesSignOuts">Whether <see cref="SignOutRows"/> may be put.</param>
    /// <param name="takesLogins">Whether <see cref="LoginSettings"/> may be put.</param>
    /// <param name="takesModes">Whether the <see cref="CertificateRow"/> may be put.</param>
    /// <param name="takesMachines">Whether <see cref="JoinRows"/> may be put.</param>
    public string? ProblemOf(
        ReadOnlySpan<byte> mutations, bool checksPrincipals, bool takesRevocations = false, bool takesEvaluate = false,
        bool takesTrust = false, bool takesSignOuts = false, bool takesLogins = false, bool takesModes = false, bool takesMachines = false)
    {
        var next = IRowPolicy<AccessPolicy>.WithMutations(this, mutations);
        if (next._rows.Count > MaxRows)
        {
            return $"There are {next._rows.Count} principals and roles; the limit is {MaxRows}.";
        }

        HashSet<string> larger = new(StringComparer.Ordinal);
        var reader = new ByteReader(mutations);
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            var mutation = MutationFormat.Read(ref reader);
            if (!mutation.IsPut)
            {
                continue;
            }

            if (mutation.Kind == MutationKind.PutReference)
            {
                return $"A policy has at most {Limits.MaxValueBytes} bytes.";
            }

            if (takesRevocations && RevocationRows.KeyIdOf(mutation.Key) is not null)
            {
                continue;
            }

            if (takesMachines && JoinRows.Has(Encoding.Latin1.GetString(mutation.Key)))
            {
                if (next.Machines.Count > MaxMachines)
                {
                    return $"The hub knows {MaxMachines} machines. "
                        + $"Delete the rows {JoinRows.MachinePrefix}... of '{Keyspace}' for those that are gone.";
                }

                continue;
            }

            if (SignOutRows.Has(Encoding.Latin1.GetString(mutation.Key)))
            {
                if (!takesSignOuts)
                {
                    return "The hub does not record sign-outs yet. Run qs hub upgrade.";
                }

                continue;
            }

            if (CertificateRow.Is(mutation.Key))
            {
                if (!takesModes || CertificateRow.Read(Encoding.Latin1.GetString(mutation.Value)) is null)
                {
                    return takesModes ? "The mode of certificates is all, log or limited." : "The hub cannot limit certificates yet. Run qs hub upgrade.";
                }

                continue;
            }

            if (!takesLogins && TrustPolicy.IsOfLogin(mutation.Key))
            {
                return "The hub does not store settings for qs login yet. Run qs hub upgrade.";
            }

            if (TrustPolicy.Has(mutation.Key))
            {
                const string NeedsLevel = "The hub does not know outside issuers yet. Run qs hub upgrade.";
                if ((takesTrust ? next.Trust.ProblemOf(mutation.Key, mutation.Value) : NeedsLevel) is { } wrong)
                {
                    return wrong;
                }

                continue;
            }

            if (NameOf(mutation.Key) is not { } name)
            {
                return UnknownRow;
            }

            if (!AccessRule.TryParse(mutation.Value, out var rule, out var problem))
            {
                return $"The policy of {name} is invalid: {problem}.";
            }

            if (!takesEvaluate && rule.Grants.Any(grant => grant.Right == AccessRight.Evaluate))
            {
                return "The hub does not know the right to evaluate flags yet. Run qs hub upgrade.";
            }

            foreach (var key in rule.Keys)
            {
                if (OtherOwner(key, name, next) is { } other)
                {
                    return $"{other} has the same key as {name}.";
                }
            }

            if (next.Counted(rule).Take(MaxGrants + 1).Count() > MaxGrants)
            {
                return $"{name} has more than {MaxGrants} rights with those of its roles.";
            }

            if (name.StartsWith(RolePrefix, StringComparison.Ordinal)
                && rule.Grants.Count(IsCounted) > (_rows.GetValueOrDefault(name)?.Grants.Count(IsCounted) ?? 0))
            {
                larger.Add(name[RolePrefix.Length..]);
            }
        }

        return checksPrincipals && larger.Count > 0 && next.FirstWithTooMany(larger) is { } principal
            ? $"{principal} would have more than {MaxGrants} rights with those of its roles."
            : null;
    }

    /// <summary>A principal with too many rights who has one of these roles, or null.</summary>
    private string? FirstWithTooMany(HashSet<string> roles) => _rows
        .Where(row => row.Key.StartsWith(PrincipalPrefix, StringComparison.Ordinal) && row.Value.Roles.Any(roles.Contains) && Counted(row.Value).Take(MaxGrants + 1).Count() > MaxGrants)
        .Min(row => row.Key);

    /// <summary>Who else has a key after a change, or null.</summary>
    private string? OtherOwner(string key, string name, AccessPolicy next) =>
        next._owners[key] is var last && last != name ? last
        : _owners.TryGetValue(key, out var before) && before != name && next._rows.TryGetValue(before, out var rule) && rule.Keys.Contains(key) ? before
        : null;

    /// <summary>
    /// This policy without the principals, keys and rights that a later one lacks. Invariant: it permits nothing that either of
    /// them refuses. Roles are resolved, so a right that has only moved between rows is kept.
    /// </summary>
    public AccessPolicy NarrowedBy(AccessPolicy later)
    {
        var (rows, owners) = (Empty._rows.ToBuilder(), Empty._owners.ToBuilder());
        foreach (var (name, rule) in _rows)
        {
            if (!name.StartsWith(PrincipalPrefix, StringComparison.Ordinal) || !later._rows.TryGetValue(name, out var laterRule))
            {
                continue;
            }

            var grants = AccessGrant.Intersect(InForce(rule), later.InForce(laterRule));
            rows[name] = rule.WithKeysAndExpiryOf(laterRule) with { Roles = [], Grants = grants };
            foreach (var key in rows[name].Keys)
            {
                owners[key] = name;
            }
        }

        var mode = later.Certificates > Certificates ? later.StoredMode : StoredMode;
        return new(rows.ToImmutable(), owners.ToImmutable(), Trust.NarrowedBy(later.Trust), mode, Machines);
    }

    /// <summary>The row of a principal, or null. For a <see cref="PrincipalSet"/>, a rule that has only its limits.</summary>
    public AccessRule? FindRule(string principal) => FindRule(principal, LogTime.None);

    /// <summary>The same, without the limits of members that have expired.</summary>
    public AccessRule? FindRule(string principal, LogTime now) =>
        !PrincipalSet.Is(principal) ? _rows.GetValueOrDefault(PrincipalPrefix + principal)
        : MembersOf(principal) is [_, ..] members ? SetLimits.Of(this, members, now)
        : null;

    /// <summary>The principals of a <see cref="PrincipalSet"/> that still have their trust rule. One name stands for itself.</summary>
    public string[] MembersOf(string principal)
    {
        if (!PrincipalSet.Is(principal))
        {
            return [principal];
        }

        var known = LazyInitializer.EnsureInitialized(ref _members, static () => new(StringComparer.Ordinal));
        if (!known.TryGetValue(principal, out var members))
        {
            members = [.. PrincipalSet.MembersOf(principal).Where(one => HasCredential(one.Principal, one.Credential))
                .Select(one => one.Principal)];
            _ = known.Count < MaxKnownSets && known.TryAdd(principal, members);
        }

        return members;
    }

    /// <summary>The principal that has a key, or null.</summary>
    public string? FindOwner(string key) =>
        _owners.TryGetValue(key, out var row) && row.StartsWith(PrincipalPrefix, StringComparison.Ordinal) ? row[PrincipalPrefix.Length..] : null;

    /// <summary>True if a principal has the key, secret or trust rule with this <see cref="CredentialId"/>.</summary>
    /// <remarks>A set has its credentials within it, and needs one member that is left.</remarks>
    public bool HasCredential(string principal, string credential)
    {
        if (PrincipalSet.Is(principal))
        {
            return MembersOf(principal).Length > 0;
        }

        if (FindRule(principal) is not { } rule)
        {
            return false;
        }

        credential = CredentialId.WithoutToken(credential);
        var known = LazyInitializer.EnsureInitialized(ref _credentials, static () => new(StringComparer.Ordinal));
        return credential == CredentialId.Certificate || known.GetOrAdd(
            principal, static (name, of) => [.. of.rule.Keys.Select(CredentialId.Of), .. of.Trust.CredentialsOf(name)], (rule, Trust))
            .Contains(credential);
    }

    /// <summary>As <see cref="TrustPolicy.Match"/>, for principals that exist.</summary>
    public List<TrustMatch> Match(string issuer, TokenClaims token) =>
        [.. Trust.Match(issuer, token).Where(match => FindRule(match.Principal) is not null)];

    /// <summary>What a principal may do. One that does not exist, or is over, may do nothing.</summary>
    public Principal Of(string principal, LogTime now)
    {
        if (PrincipalSet.Is(principal))
        {
            return Of(MembersOf(principal), now);
        }

        if (FindRule(principal) is not { } rule || (rule.Expires != LogTime.None && now >= rule.Expires))
        {
            return Principal.Nobody;
        }

        return _principals.GetOrAdd(principal, static (_, all) => all.Policy.Combine(all.Rule), (Policy: this, Rule: rule));
    }

    /// <summary>What the owner of a certificate may do in <see cref="CertificateMode.Limited"/>, unless it has all rights.</summary>
    public Principal Of(PeerName certificate, LogTime now) =>
        certificate.IsNode ? Of([CertificateRow.Regions, certificate.Principal], now) : Of(certificate.Principal, now);

    /// <summary>What several principals may do together.</summary>
    public Principal Of(IEnumerable<string> principals, LogTime now) => Principal.Union(principals.Select(name => Of(name, now)));

    /// <summary>For one principal, without remembering it: there are many policies that are past.</summary>
    public Principal OfPast(string principal, LogTime end) =>
        FindRule(principal) is { } rule && (rule.Expires == LogTime.None || end < rule.Expires) ? Combine(rule) : Principal.Nobody;

    private Principal Combine(AccessRule rule) => new(InForce(rule));

    private List<AccessGrant> InForce(AccessRule rule) =>
        [.. Counted(rule).Take(MaxGrants), .. GrantsOf(rule).Where(grant => !IsCounted(grant)).DistinctBy(grant => grant.Right)];

    private IEnumerable<AccessGrant> Counted(AccessRule rule) => GrantsOf(rule).Where(IsCounted);

    /// <summary>A right that is stored as a role does not count. Old entries must replay with the same result.</summary>
    private static bool IsCounted(AccessGrant grant) => grant.Role is null;

    /// <summary>Its own, and those of its roles.</summary>
    public IEnumerable<AccessGrant> GrantsOf(AccessRule rule) =>
        rule.Grants.Concat(rule.Roles.Union(rule.Grants.Select(grant => grant.Role).OfType<string>(), StringComparer.Ordinal)
            .SelectMany(role => _rows.TryGetValue(RolePrefix + role, out var found) ? found.Grants : []));
}
