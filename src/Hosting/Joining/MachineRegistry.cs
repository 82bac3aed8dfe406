using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Sequencing;

namespace Quicksilver.Hosting;

/// <summary>
/// Admits machines at a hub member. Its methods throw <see cref="QuicksilverException"/>, and can be repeated after any failure.
/// Invariant: a machine's row is committed before its first certificate is sent, so every key that the hub has signed can be revoked.
/// </summary>
internal sealed class MachineRegistry(
    NodeContext node, IQuicksilverClient client, NodeRoster roster, Func<IEnumerable<HubMember>> members, HubSigner signer,
    TimeProvider time)
{
    private const int MaxOfSource = 900;
    private const int MaxPruned = 100;
    private const string NewToken = "Make a new one with qs invite";

    /// <summary>What <see cref="RecordAsync"/> has last compared with the row of this member.</summary>
    private string? _recordedSelf;

    public HubTokens HubTokens { get; } = new(node, client, members, signer, time);

    private IKeyspace Rows => client.Keyspace(AccessRows.Keyspace.Value);

    private string History => node.Store.Progress.Position.History.ToString();

    /// <summary>What an admission writes, if the rows that it has read are unchanged.</summary>
    private sealed record Plan(string Name, List<Condition> Conditions, List<Mutation> Changes);

    /// <summary>Throws unless the hub has made this token. Nothing else is read or told before that is known.</summary>
    public async Task<(Invitation Invitation, Revision Revision)> FindInvitationAsync(string secret, CancellationToken cancellation)
    {
        var row = await Rows.GetAsync(JoinRows.InvitationPrefix + JoinToken.IdOf(secret), ReadOptions.Linearizable, cancellation);
        if (row is not { } found || JoinRows.Read<Invitation>(found.Value.Span) is not { } invitation
            || !CryptographicOperations.FixedTimeEquals(
                Encoding.UTF8.GetBytes(invitation.Hash), Encoding.UTF8.GetBytes(JoinToken.HashOf(secret))))
        {
            throw Denied(
                $"The hub does not know this token: it was withdrawn, has expired long ago, or is from before a restore. {NewToken}");
        }

        return (invitation, found.Revision);
    }

    /// <summary>Returns the name of the machine.</summary>
    public Task<string> AdmitByTokenAsync(AdmissionRequest request, CancellationToken cancellation) =>
        CommitAsync(ledger => PlanAsync(request, ledger, cancellation), cancellation);

    private async Task<Plan> PlanAsync(AdmissionRequest request, JoinLedger ledger, CancellationToken cancellation)
    {
        var (invitation, revision) = await FindInvitationAsync(request.Secret, cancellation);
        var (source, key) = (JoinToken.IdOf(request.Secret), KeyId.Of(request.Key.PublicKey));
        var isHub = request.Region == Invitation.HubRegion;
        var own = ledger.Machines.Where(row => row.Id.Key == key && row.Machine.End is null)
            .OrderByDescending(row => row.Machine.AdmittedAt).ToList();
        var isRepeated = own.Count > 0 && ledger.HoldersOf(source, invitation).Any(id => id.Key == key);
        var isSame = isRepeated && HasHosts(own[0], request.Hosts);

        // Other hosts need a token that would also admit a new machine with them.
        Judge(invitation, request, ledger, isSame || own.Exists(row => row.Id.Source == source && HasHosts(row, request.Hosts)));
        if (isHub && isRepeated)
        {
            await HubTokens.RequireRepeatAsync(request, own[0].Id.Name, invitation, cancellation);
        }

        var places = await ReadPlacesAsync(ledger, cancellation);
        var name = NameOf(request, invitation, ledger, places, own);
        var http = request.Member?.ByName().Http;
        if (isSame && own[0].Machine.Http == http && places.IsAt(request.Region, name, request.Hosts.Take(1)))
        {
            return new(name, [], []);
        }

        var (id, row) = (new MachineKey(source, key, name), JoinRows.InvitationPrefix + source);
        var (conditions, changes) = await SupersededRows.PruneAsync(Rows, ledger, id, time.GetUtcNow(), cancellation);
        changes.Add(Put(id, NewMachine(ledger, name, request.Region, request.Hosts) with
        {
            Http = http, FormerGateway = roster.Entries.FirstOrDefault(entry => entry.Node.Value == name)?.Gateway,
        }));
        if (!isRepeated)
        {
            RequireRoom(ledger, source, invitation);
            var used = isHub ? await HubTokens.UseAsync(request, name, invitation, revision, cancellation) : invitation;
            var kept = invitation.Expires - time.GetUtcNow() + Invitation.KeptFor;
            changes.Add(Mutation.Put(row, JoinRows.Write(used with { Uses = invitation.Uses + 1 }), default, kept));
            changes.AddRange(!isHub && (own is [] || invitation.Replaces == name) ? Replaced(ledger, request.Region, name, key) : []);
        }

        return new(name, [Condition.RevisionIs(row, revision), .. StillUnrevoked(ledger, source, invitation), .. conditions], changes);
    }

    /// <summary>The first host is the address, unless the row was made from a certificate.</summary>
    private static bool HasHosts((MachineKey Id, Machine Machine) row, IReadOnlyList<string> hosts) =>
        row.Machine.Hosts.ToHashSet(StringComparer.OrdinalIgnoreCase).SetEquals(hosts)
        && (row.Id.Source == MachineKey.NoSource || row.Machine.Hosts.Take(1).SequenceEqual(hosts.Take(1)));

    private async Task<NodePlaces> ReadPlacesAsync(JoinLedger ledger, CancellationToken cancellation)
    {
        var (approved, now) = (new HashSet<string>(), time.GetUtcNow());
        foreach (var (id, _) in ledger.Newest.Where(row => NodePlaces.MayAwaitApproval(row.Machine, History, now)))
        {
            if (await HubTokens.IsApprovedAsync(id.Source, cancellation))
            {
                approved.Add(id.Source);
            }
        }

        return new(ledger, roster.Entries, members(), History, now, approved);
    }

    /// <param name="isRepeated">True if the machine has had this token, and asks for no new hosts.</param>
    private void Judge(Invitation invitation, AdmissionRequest request, JoinLedger ledger, bool isRepeated)
    {
        if (invitation.History != History)
        {
            throw Denied($"The token is from before a restore of the hub. {NewToken}");
        }

        if (time.GetUtcNow() >= invitation.Expires)
        {
            throw Denied($"The token has expired at {invitation.Expires:u}. {NewToken}");
        }

        if (invitation.Region != request.Region)
        {
            throw Denied($"The token admits only to region {Names.Shown(invitation.Region)}");
        }

        if (invitation.Region == Invitation.HubRegion && !IsOfAdministrator(invitation))
        {
            throw Denied($"The token was not made with a certificate of the present authority that has all rights. {NewToken}");
        }

        var key = KeyId.Of(request.Key.PublicKey);
        if (ledger.Revoked.Contains(key))
        {
            // A revoked replica keeps its name and its address until it is replaced or retired.
            var token = ledger.Machines.Where(row => row.Id.Key == key && row.Machine.Region != Invitation.HubRegion)
                .Select(row => $"a token of 'qs invite --region {row.Machine.Region} --replace {row.Id.Name}'")
                .FirstOrDefault("a new token");
            throw CertificateRights.Denied(
                $"The key of this machine is revoked. Delete node.key in its folder 'certificates', and join with {token}",
                ErrorReasons.RevokedKey);
        }

        if (!isRepeated && ledger.FindRevokedOf(JoinToken.IdOf(request.Secret), invitation) is { } revoked)
        {
            throw Denied($"The token has ended, because {revoked} had it and is revoked. {NewToken}");
        }

        if (!isRepeated && invitation.Uses >= invitation.MaxUses)
        {
            throw Denied($"The token is used up. {NewToken}");
        }
    }

    /// <summary>The holder of an authority that is being replaced must not get the key of the new one.</summary>
    private bool IsOfAdministrator(Invitation invitation)
    {
        if (!invitation.IsSignedWithAllRights(signer.Own, time.GetUtcNow()))
        {
            return false;
        }

        using var certificate = X509CertificateLoader.LoadCertificate(Convert.FromBase64String(invitation.Proof![0]));
        return signer.HasSigned(certificate);
    }

    /// <summary>One token or one key of credentials must not take the room of all others.</summary>
    private static void RequireRoom(JoinLedger ledger, string source, Invitation? invitation = null)
    {
        if (Math.Max(ledger.Machines.Count(row => row.Id.Source == source), ledger.HoldersOf(source, invitation).Count()) >= MaxOfSource)
        {
            throw Denied($"One token, or one key of credentials, admits at most {MaxOfSource} machines. Make a new one");
        }
    }

    /// <param name="own">The rows of the machine's key, newest first, if it has joined before.</param>
    private string NameOf(
        AdmissionRequest request, Invitation invitation, JoinLedger ledger, NodePlaces places, List<(MachineKey Id, Machine Machine)> own)
    {
        var (id, machine) = own.FirstOrDefault();
        if (machine is not null && machine.Region != request.Region)
        {
            throw Denied($"This machine has joined region {machine.Region} as {id.Name}. Use a token of that region");
        }

        var given = id?.Name ?? invitation.Replaces;
        if (given is not null && request.Name is not null && request.Name != given)
        {
            throw Denied($"With this token, the name of this machine is {Names.Shown(given)}. Leave out --name");
        }

        // A restore drops the row of a machine that has joined after the backup, and its running node still holds its place.
        if (node.Store.Progress.Position.History.IsRestored && request.Name is { } asked && !places.IsRecorded(asked)
            && places.IsAt(request.Region, asked, request.Hosts))
        {
            given = asked;
        }

        // A removed hub machine is not revoked when another one takes its name.
        var hasSuccessor = request.Region == Invitation.HubRegion && id is not null && !ledger.Newest.Any(row => row.Id.Key == id.Key);
        var name = places.Choose(request.Region, given ?? request.Name, request.Hosts, hasSuccessor ? null : given);
        return Names.IsValid(name) && name != signer.Own.Name.Cluster && name != MachineLayout.CertificatesName
            ? name
            : throw new BadRequestException($"A node cannot have the name '{Names.Shown(name)}'. Choose another --name.");
    }

    /// <summary>
    /// Revokes the retired or replaced replicas of a name. Their rows go, so that this routine step does not end their token. A hub
    /// machine is not revoked: it has the authority's key anyway, and regions could no longer fence it after a restore.
    /// </summary>
    private static IEnumerable<Mutation> Replaced(JoinLedger ledger, string region, string name, string key)
    {
        var earlier = ledger.Unrevoked.Where(row => row.Id.Name == name && row.Id.Key != key && row.Machine.Region == region);
        foreach (var rows in earlier.GroupBy(row => row.Id.Key))
        {
            yield return Mutation.Put(RevocationRows.Prefix + rows.Key, Encoding.ASCII.GetBytes($"replaced machine {name}"));
            foreach (var (id, _) in rows)
            {
                yield return Mutation.Delete(id.ToString());
            }
        }
    }

    /// <summary>Records a key that a region's credentials have endorsed, for <c>qs certificates join</c>.</summary>
    public Task AdmitByCredentialsAsync(
        PeerName name, MachineKey id, IReadOnlyList<string> hosts, DateTimeOffset end, CancellationToken cancellation) => CommitAsync(
        async ledger =>
        {
            // The removal of the credentials must either see this machine's row, or keep it from being written.
            var row = AccessRows.PrincipalPrefix + name.Principal;
            if (await Rows.GetAsync(row, ReadOptions.Linearizable, cancellation) is not { } principal
                || !AccessRule.TryParse(principal.Value.Span, out var rule, out _) || !rule.Keys.Select(KeyId.Of).Contains(id.Source)
                || ledger.Revoked.Contains(id.Source))
            {
                throw Denied("These credentials were removed");
            }

            var known = ledger.Unrevoked.FirstOrDefault(other => other.Id == id).Machine;
            if (known is null)
            {
                JudgeNewKey(ledger, name, id.Source);
            }

            var current = known?.Hosts.SequenceEqual(hosts) == true ? known : NewMachine(ledger, id.Name, name.Region!.Value.Value, hosts);
            var machine = current with { End = known?.End > end ? known.End : end };
            var ended = ledger.Unrevoked.Where(other => other.Id != id && other.Machine.End + Invitation.KeptFor < time.GetUtcNow());
            return new(
                id.Name,
                [
                    Condition.RevisionIs(row, principal.Revision), Condition.Absent(RevocationRows.Prefix + id.Source),
                    .. StillUnrevoked(ledger, id.Source),
                ],
                [Put(id, machine), .. ended.Take(MaxPruned).Select(other => Mutation.Delete(other.Id.ToString()))]);
        },
        cancellation);

    private static void JudgeNewKey(JoinLedger ledger, PeerName name, string source)
    {
        if (ledger.FindRevokedOf(source) is { } revoked)
        {
            throw EndedCredentials(name.Principal, revoked);
        }

        if (ledger.Unrevoked.Any(other => other.Id.Name == name.Name.Value && other.Machine.End is null))
        {
            throw Denied($"'{name.Name}' has joined with a token. Choose another name, or revoke that machine first");
        }

        RequireRoom(ledger, source);
    }

    public bool Knows(X509Certificate2 certificate)
    {
        var wanted = (KeyId.Of(certificate), PeerName.Of(certificate)!.Name.Value);
        return new AccessGate(node).ForCertificates().Machines.Values.Any(known => (known.Key, known.Name) == wanted);
    }

    public static QuicksilverException EndedCredentials(string principal, string revoked) => Denied(
        $"These credentials admit no more machines, because {revoked} had them and is revoked. "
        + $"Make new ones with 'qs access key {principal}'");

    /// <summary>
    /// Records a machine that has a certificate and no row: the first hub member, or one whose row a restore has dropped.
    /// A hub member also records the hosts that it has signed for itself.
    /// </summary>
    /// <param name="http">The HTTP port of this member if the certificate is its own; null for a replica.</param>
    public async Task RecordAsync(X509Certificate2 certificate, string? http, CancellationToken cancellation)
    {
        var (name, key, hosts) = (PeerName.Of(certificate)!, KeyId.Of(certificate), CertificateFields.HostsOf(certificate));
        var self = http is null ? null : $"{History} {http} {string.Join(' ', hosts)}";
        if (Knows(certificate) && (self is null || self == _recordedSelf))
        {
            return;
        }

        var ledger = await JoinLedger.ReadAsync(Rows, cancellation);
        if (!ledger.Newest.Any(row => (row.Id.Key, row.Id.Name, row.Machine.Http) == (key, name.Name.Value, http)
            && row.Machine.Hosts.ToHashSet().SetEquals(hosts)))
        {
            var machine = NewMachine(ledger, name.Name.Value, name.Region!.Value.Value, hosts);
            var row = Put(new(MachineKey.NoSource, key, name.Name.Value), machine with { Http = http, RosterVersion = 0, History = "" });
            await Rows.CommitAsync([], [row], cancellation: cancellation);
        }

        _recordedSelf = self ?? _recordedSelf;
    }

    /// <summary>A revocation that commits during an admission must end the source as well.</summary>
    private static IEnumerable<Condition> StillUnrevoked(JoinLedger ledger, string source, Invitation? invitation = null) =>
        ledger.HoldersOf(source, invitation).Where(id => !ledger.Revoked.Contains(id.Key)).Take(MaxOfSource)
            .Select(id => Condition.Absent(RevocationRows.Prefix + id.Key));

    /// <summary>It is the newest row of its name, whatever the clocks of the members say.</summary>
    private Machine NewMachine(JoinLedger ledger, string name, string region, IReadOnlyList<string> hosts) => new(
        region, hosts,
        ledger.Machines.Where(row => row.Id.Name == name).Select(row => row.Machine.AdmittedAt.AddTicks(1)).Append(time.GetUtcNow()).Max(),
        History)
    {
        RosterVersion = roster.Entries.FirstOrDefault(entry => entry.Node.Value == name && entry.IsRetired)?.Version ?? 0,
    };

    private static Mutation Put(MachineKey id, Machine machine) => Mutation.Put(id.ToString(), JoinRows.Write(machine));

    private async Task<string> CommitAsync(Func<JoinLedger, Task<Plan>> decide, CancellationToken cancellation)
    {
        while (true)
        {
            var last = await Rows.GetAsync(JoinRows.LastAdmission, ReadOptions.Linearizable, cancellation);
            var plan = await decide(await JoinLedger.ReadAsync(Rows, cancellation));
            if (plan.Changes is [])
            {
                return plan.Name;
            }

            plan.Conditions.Add(
                last is { } read ? Condition.RevisionIs(JoinRows.LastAdmission, read.Revision) : Condition.Absent(JoinRows.LastAdmission));
            plan.Changes.Add(Mutation.Put(JoinRows.LastAdmission, Encoding.ASCII.GetBytes(plan.Name)));
            if ((await Rows.CommitAsync(plan.Conditions, plan.Changes, cancellation: cancellation)).Status != CommitStatus.ConditionFailed)
            {
                return plan.Name;
            }
        }
    }

    private static QuicksilverException Denied(string why) => CertificateRights.Denied(why);
}
