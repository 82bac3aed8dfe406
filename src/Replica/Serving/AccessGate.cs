using System.Collections.Concurrent;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Why a read is refused.</summary>
internal readonly record struct ReadRefusal(ReadStatus Status, string? Problem);

/// <summary>
/// Judges the reads of principals by the policies of the View that answers: whoever lost a right at one revision never reads a value of a later one, at
/// any node, also at one that is cut off from the hub. Removals that the upstream has and the View has not count too.
/// </summary>
internal sealed class AccessGate(NodeContext node)
{
    // What the node cannot judge it will not judge a moment later either: NotYet is told at once, where clients try again after Unavailable.
    public static readonly ReadRefusal NotHeld = new(
        ReadStatus.NotYet, $"This node does not replicate '{AccessPolicy.Keyspace}', so it cannot judge access rights. "
        + "Add it to Quicksilver:Keyspaces here and at its upstreams");

    private readonly AccessPolicies _policies = node.Store.Access;
    private readonly AccessHistory _history = new(node.Store.Access);

    /// <summary>Each answer of a watch needs <see cref="UnchangedSince"/>, which would otherwise read rows from the store.</summary>
    private volatile KnownRevisions? _revisions;

    private sealed record KnownRevisions(AccessPolicy Policy, HistoryId History, ConcurrentDictionary<string, Revision> OfPrincipal);

    /// <summary>
    /// When rights end. A region that has heard nothing from the hub since it started does not know log time, and goes by its own clock, as for tokens.
    /// </summary>
    public LogTime Now => node.Clock.Now is var now && now != LogTime.None
        ? now
        : node.Store.Corrections.ToLog(new(node.Time.GetUtcNow().ToUnixTimeMilliseconds()));

    /// <summary>What a principal may do in a View; null where this node does not hold the policies.</summary>
    public Principal? Find(View view, string principal) => _policies.Of(view)?.Of(principal, Now);

    /// <inheritdoc cref="RolloutPolicy.RightsOf"/>
    public RightsTarget RightsOf(View view, string keyspace) => _policies.RightsOf(view, keyspace);

    /// <summary>The policies of the newest View; null where this node does not hold them.</summary>
    public AccessPolicy? Current()
    {
        using var view = node.Store.AcquireView();
        return _policies.Of(view);
    }

    /// <summary>The policies that decide the rights of certificates. A node without data, or that does not replicate them, has a copy.</summary>
    public AccessPolicy ForCertificates() => (node.Store.Progress.Cluster.IsNone ? null : Current()) ?? _policies.Upstream.Copy?.Policy ?? AccessPolicy.Empty;

    /// <summary>Who reads, by the policies of a View; or why he is not answered now.</summary>
    public ReadRefusal? Admit(View view, string principal, out Principal who)
    {
        who = Principal.Nobody;
        if (_policies.Of(view) is not { } policy)
        {
            return NotHeld;
        }

        if (PrincipalSet.Is(principal))
        {
            return AdmitSet(policy, principal, out who);
        }

        var refusal = RefusalOfStale(policy, principal);
        who = refusal is null ? policy.Of(principal, Now) : who;
        return refusal;
    }

    /// <summary>A member that needs newer data takes only its own rights away.</summary>
    private ReadRefusal? AdmitSet(AccessPolicy policy, string set, out Principal who)
    {
        var members = policy.MembersOf(set);
        var fresh = Array.FindAll(members, member => RefusalOfStale(policy, member) is null);
        who = policy.Of(fresh, Now);
        return fresh is [] && members is [var first, ..] ? RefusalOfStale(policy, first) : null;
    }

    private ReadRefusal? RefusalOfStale(AccessPolicy policy, string principal) =>
        policy.FindRule(principal)?.Fresh is { } fresh && !(node.Clock.Age <= fresh)
            ? new(ReadStatus.NotYet, $"This region has not heard from the hub for {fresh}, and '{principal}' needs newer data")
            : null;

    /// <summary>The true cause of a refusal, if <see cref="Admit"/> has left out a member with a right in the keyspace.</summary>
    public ReadRefusal? FindStale(View view, string principal, RightsTarget keyspace) =>
        FindStale(view, principal, who => who.Sees(keyspace));

    /// <summary>The same, for a member that permits something.</summary>
    public ReadRefusal? FindStale(View view, string principal, Func<Principal, bool> permits) => _policies.Of(view) is { } policy
        ? policy.MembersOf(principal).Where(member => permits(policy.Of(member, Now)))
            .Select(member => RefusalOfStale(policy, member)).FirstOrDefault(refusal => refusal is not null)
        : null;

    /// <inheritdoc cref="AccessPolicy.MembersOf"/>
    public string[] MembersOf(View view, string principal) => _policies.Of(view)?.MembersOf(principal) ?? [];

    /// <summary>The principals of a caller that are admitted now, and that permit something by themselves.</summary>
    public string[] Permitting(View view, string principal, Func<Principal, bool> permits) =>
        Array.FindAll(MembersOf(view, principal), member => Admit(view, member, out var who) is null && permits(who));

    /// <summary>The keys of a keyspace for which a caller may see who changed them.</summary>
    public AccessScope AuthorsShown(View view, string? principal, KeyspaceId keyspace) =>
        principal is null ? AccessScope.All
        : view.FindKeyspace(keyspace) is { } found && Admit(view, principal, out var who) is null
        ? who.ForAuthors(RightsOf(view, found.Name.Value))
        : default;

    /// <summary>Null where the principal may read; a principal of null may everything.</summary>
    /// <param name="asked">What he wants to read.</param>
    /// <param name="may">Told who reads, the name of the keyspace, and what. Static: it costs those nothing who are not judged.</param>
    public ReadRefusal? Judge<T>(View view, string? principal, KeyspaceId keyspace, T asked, Func<Principal, RightsTarget, T, bool> may)
    {
        if (principal is null)
        {
            return null;
        }

        if (keyspace == KeyspaceId.Catalog)
        {
            // It has the names of all keyspaces, and a name of its own that a keyspace of users may have as well.
            return new(ReadStatus.KeyspaceNotFound, null);
        }

        if (Admit(view, principal, out var who) is { } refusal)
        {
            return refusal;
        }

        // One that is not there is said to be missing by whoever looks for it.
        if (view.FindKeyspace(keyspace) is not { } found)
        {
            return null;
        }

        var name = RightsOf(view, found.Name.Value);
        return may(who, name, asked) ? null
            : FindStale(view, principal, name) is { } stale ? stale
            : who.Sees(name) ? new(ReadStatus.Denied, $"'{PrincipalSet.Shown(principal)}' may not read all these keys of keyspace '{name}'")
            : new(ReadStatus.KeyspaceNotFound, null);
    }

    /// <summary>Null where the principal may make a change, or this node cannot judge; else the outcome that refuses it.</summary>
    public CommitOutcome? Judge(View view, string principal, string? credential, ReadOnlySpan<byte> command) =>
        _policies.Judge(view, principal, credential, CommandView.Parse(command), Now);

    /// <summary>True if the credential with which a reader was authenticated, here or at another node, has been removed.</summary>
    public bool RefusesCredential(View view, in ReadRequirement requirement) =>
        requirement is { OnBehalf: { } principal, Credential: { } credential }
        && _policies.Of(view)?.HasCredential(principal, credential) == false;

    /// <summary>Null where a principal may know of a keyspace; one of null may. Others hear the same as of one that does not exist.</summary>
    public ReadRefusal? Judge(View view, string? principal, KeyspaceName keyspace) =>
        principal is null ? null : Admit(view, principal, out var who) ?? (who.Sees(RightsOf(view, keyspace.Value))
            ? null
            : FindStale(view, principal, RightsOf(view, keyspace.Value)) ?? new(ReadStatus.KeyspaceNotFound, null));

    /// <summary>The revision at which the rights of a principal became what they are in a View: before it he may have had others.</summary>
    public Revision UnchangedSince(View view, string principal)
    {
        if (PrincipalSet.Is(principal))
        {
            return AllUnchangedSince(view, principal);
        }

        if (view.FindKeyspace(AccessPolicy.Keyspace) is not { } keyspace || _policies.StoredIn(view) is not { } policy
            || policy.FindRule(principal) is not { } rule)
        {
            return view.Position.Revision.Next;
        }

        if (_revisions is not { } known || !ReferenceEquals(known.Policy, policy) || known.History != view.Position.History)
        {
            _revisions = known = new(policy, view.Position.History, new());
        }

        if (known.OfPrincipal.TryGetValue(principal, out var found))
        {
            return found;
        }

        var since = Revision.None;
        foreach (var name in rule.Roles.Select(role => AccessPolicy.RolePrefix + role).Prepend(AccessPolicy.PrincipalPrefix + principal))
        {
            using var row = view.Get(keyspace.Id, System.Text.Encoding.Latin1.GetBytes(name));
            since = row.Found && row.Row.Revision > since ? row.Row.Revision : since;
        }

        return known.OfPrincipal[principal] = since;
    }

    private Revision AllUnchangedSince(View view, string set) =>
        MembersOf(view, set).Select(member => UnchangedSince(view, member)).DefaultIfEmpty(view.Position.Revision.Next).Max();

    /// <summary>
    /// The revision since which a principal may read all keys with a prefix, as far as this node knows; not looked for before <paramref name="from"/>.
    /// Other changes of his policies, such as a new credential, or a right for something else in a role that many have, do not count.
    /// </summary>
    public Revision ReadableSince(View view, string principal, KeyspaceId keyspace, ReadOnlySpan<byte> prefix, Revision from)
    {
        var unchanged = UnchangedSince(view, principal);
        return unchanged > from && view.FindKeyspace(keyspace) is { } state
            && _history.ReadableSince(view, MembersOf(view, principal), RightsOf(view, state.Name.Value), prefix, from) is var readable
            && readable < unchanged ? readable : unchanged;
    }

    /// <summary>As <see cref="ReadableSince"/>, for the past of a key, of a prefix, or of the parts of a key's large value.</summary>
    public Revision PastReadableSince(View view, string principal, KeyspaceId keyspace, ReadOnlySpan<byte> key)
    {
        if (!ValueKeys.TryReadValue(key, out var value))
        {
            return ReadableSince(view, principal, keyspace, key, Revision.None);
        }

        using var head = view.Get(keyspace, ValueKeys.HeadOf(value).Span);
        return ReadableSince(view, principal, keyspace, head.Found ? head.Row.Value : key, Revision.None);
    }

    /// <summary>Whether a principal may read each of some keys.</summary>
    public static bool MayReadAll(Principal who, RightsTarget keyspace, (View View, KeyspaceId Keyspace, Payload Keys) asked)
    {
        var reads = who.For(AccessRight.Read, keyspace);
        var reader = new ByteReader(asked.Keys.Span);
        for (var left = ReadBlocks.ReadKeyCount(ref reader); left > 0; left--)
        {
            var key = ReadBlocks.ReadKey(ref reader);

            // Where there is no value, there is nothing of it to read.
            if (!reads.Include(LoadMarks.Include(key) ? LoadMarks.PrefixOf(key) : InventoryRows.Include(key) ? InventoryRows.PrefixOf(key) : key)
                && !(ValueKeys.TryReadValue(key, out var value) && MayReadParts(reads, asked.View, asked.Keyspace, value) != false))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Whether a principal may read what a key was, or all keys with a prefix. Parts of a large value only while it is there: it says which key it is for.</summary>
    public static bool MayReadPast(Principal who, RightsTarget keyspace, (View View, KeyspaceId Keyspace, HistoryRequest Request) asked)
    {
        var reads = who.For(AccessRight.Read, keyspace);
        var key = asked.Request.Key.Span;
        if ((asked.Request.Flags & HistoryFlags.Versions) != 0)
        {
            return VersionBlock.Read(asked.Request.Versions)?.TrueForAll(version => reads.Include(version.Key.Span)) == true;
        }

        return asked.Request.Limit == 0 ? who.Sees(keyspace)
            : reads.Include(key) || (ValueKeys.TryReadValue(key, out var value) && MayReadParts(reads, asked.View, asked.Keyspace, value) == true);
    }

    /// <summary>Whether the key that a large value is for may be read; null where there is no such value.</summary>
    private static bool? MayReadParts(AccessScope reads, View view, KeyspaceId keyspace, ValueId value)
    {
        using var head = view.Get(keyspace, ValueKeys.HeadOf(value).Span);
        return head.Found ? reads.Include(head.Row.Value) : null;
    }

    /// <summary>The keys of a keyspace that a caller may read.</summary>
    public AccessScope ReadableIn(View view, string? principal, KeyspaceId keyspace)
    {
        if (principal is null)
        {
            return AccessScope.All;
        }

        return view.FindKeyspace(keyspace) is { } found && Admit(view, principal, out var who) is null
            ? who.For(AccessRight.Read, RightsOf(view, found.Name.Value))
            : default;
    }

    /// <summary>The keys that a permitted scan returns; null for all. A list of rollouts has those that the principal may read.</summary>
    public AccessScope? ShownByScan(View view, string? principal, KeyspaceId keyspace) =>
        principal is not null && view.FindKeyspace(keyspace)?.Name == RolloutNames.Keyspace
            ? (Find(view, principal) ?? Principal.Nobody).For(AccessRight.Read, RightsOf(view, RolloutNames.Keyspace.Value))
            : null;

    /// <summary>Whether a principal may read all that a scan is about, or that <see cref="ShownByScan"/> leaves of it. A size is of what it may read.</summary>
    public static bool MayScan(Principal who, RightsTarget keyspace, ScanRequest request)
    {
        if (DeleteLimitsReader.IsAskedBy(request))
        {
            // A writer can also learn the limits from the refusals of its transactions.
            return !who.For(AccessRight.Write, keyspace).IsEmpty;
        }

        var prefix = request.Prefix.Span;
        if (keyspace.States is not null || request.Flags == ScanFlags.Size)
        {
            return who.For(AccessRight.Read, keyspace).Overlaps(prefix);
        }

        var start = request.Start.Span;
        var end = request.End.Span;
        var behind = KeyPrefix.Behind(prefix.ToArray());
        return who.MayRead(
            keyspace, start.SequenceCompareTo(prefix) > 0 ? start : prefix, end.IsEmpty || (behind.Length > 0 && behind.SequenceCompareTo(end) < 0) ? behind : end);
    }
}
