using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>Concludes from the answers to a <see cref="HubProbe"/> whether a machine still belongs to its cluster.</summary>
internal sealed class MachineStanding(ObservedMachine machine, JoinToken? token, List<ProbeAnswer> answers)
{
    /// <summary>As the hub has them; null if no member has answered.</summary>
    public IReadOnlyList<KnownMember>? Members => Best?.Standing!.Hub.Members;

    /// <summary>The Raft endpoint at which the hub waits for this machine to become a member; null if it does not.</summary>
    public string? PendingApproval => Best?.Standing!.ApprovedAt;

    /// <summary>Also true for a token from before the authority was replaced.</summary>
    public bool IsTokenOfOtherAuthority => token is not null && !machine.Authorities.Any(token.Trusts);

    /// <summary>What is not known; null if the hub has confirmed the machine.</summary>
    public string? Unchecked
    {
        get
        {
            var silent = answers.Where(answer => answer.Standing is null && (IsKnown(answer) || IsOfToken(answer)));
            if (Best is null || (Best is { IsOwn: true, Standing.IsLeader: false } && Members!.Count > 1))
            {
                return $"Could not check whether the hub still accepts {Name}, because no member answers at "
                    + $"{string.Join(", ", silent.Select(answer => answer.Endpoint))}.";
            }

            return token is null || answers.Exists(answer => IsOfToken(answer) && answer.IsTrusted)
                ? null
                : $"Could not check whether the token is of this machine's hub, because no member answers at "
                    + $"{string.Join(", ", token.Hubs)}.";
        }
    }

    private string Name => machine.Name.Name.Value;

    /// <summary>A restored hub replaces the old one, and a leader knows more than a follower.</summary>
    private ProbeAnswer? Best => answers.Where(answer => answer.Standing is not null)
        .OrderByDescending(answer => (answer.Standing!.RestoredAt, answer.Standing.IsLeader, IsOfToken(answer), !answer.IsOwn))
        .FirstOrDefault();

    private IEnumerable<ProbeAnswer> Strangers => answers.Where(answer => answer is { Peer.IsOfHub: true, IsTrusted: false, IsOwn: false });

    private ProbeAnswer? StrangerOfToken => IsTokenOfOtherAuthority ? Strangers.FirstOrDefault(IsOfToken) : null;

    /// <summary>Throws <see cref="SetupException"/> if no admission could give this node what the command asks for.</summary>
    public void RequireMayStay(RepeatAdvice advice)
    {
        if (StrangerOfToken is { } stranger)
        {
            if (stranger.Peer!.Cluster != machine.Name.Cluster)
            {
                throw advice.CannotBecome("of another cluster");
            }

            if (answers.Find(answer => answer is { IsTrusted: true, Peer.IsOfHub: true }) is { } running)
            {
                throw advice.CannotBecome(
                    "of another cluster",
                    $"Its hub still runs at {running.Endpoint}, and the one at {stranger.Endpoint} has another authority. If that one "
                    + "was restored from a backup, stop the old members, and repeat this command. If init has made it on a reinstalled "
                    + "machine, see \"Reinstall the first machine\" in docs/deployment.md. ");
            }
        }

        var namesake = answers.Find(answer => answer.Peer == machine.Name && !answer.IsOwn && (IsOfBestHub(answer) || IsNewHub(answer)));
        if (namesake is not null)
        {
            throw new SetupException($"The hub has another member named {Name}, at {namesake.Endpoint}. {advice.JoinUnderNewName}");
        }

        bool IsOfBestHub(ProbeAnswer answer) => answer.IsTrusted && Members?.Any(member => member.HasHttp(answer.Endpoint)) == true;

        bool IsNewHub(ProbeAnswer answer) => StrangerOfToken is not null && IsOfToken(answer);
    }

    /// <summary>The endpoint of a node that rejects the machine's certificate; null if there is none, or the leader accepts it.</summary>
    public string? FindRejecter() => Best is { Standing.IsLeader: true } ? null : answers.Find(answer => answer.Rejects)?.Endpoint;

    /// <summary>A sentence that says why the machine is outside its cluster; null if that is not known.</summary>
    public string? FindExclusion()
    {
        var inPlaceOfHub = Best is null ? Strangers.FirstOrDefault(IsKnown) : null;
        if ((StrangerOfToken ?? inPlaceOfHub) is { } stranger)
        {
            return $"The hub at {stranger.Endpoint} has another authority than this machine.";
        }

        if (Best is not { Standing: { } standing } best)
        {
            return answers.Find(answer => KnownTexts.IsOutsideHub(answer.Readiness)) is { } own
                ? $"{Name} is {own.Readiness}."
                : null;
        }

        if (standing.Replacement is { } replacement)
        {
            return $"The hub at {best.Endpoint} has been replaced: {replacement}.";
        }

        var members = standing.Hub.Members;
        if (machine.Name.IsOfHub && !standing.IsApproved && !members.Any(member => member.Name == Name))
        {
            return $"{Name} is not a member of the hub at {best.Endpoint}: it was removed, or the hub was restored without it.";
        }

        // Names and addresses can spell one member in two ways, but its Raft endpoint has one spelling.
        var isFound = best.IsOwn || IsKnown(best) || machine.Members.Any(known => members.Any(
            member => member.Gateway == known.Gateway || (member.Raft == known.Raft && (machine.Name.IsOfHub || Answers(known)))));
        return isFound ? null : $"The hub is now at {best.Endpoint}, where this machine does not look for it.";

        bool Answers(KnownMember member) => answers.Exists(answer => member.HasHttp(answer.Endpoint) && answer.IsTrusted);
    }

    /// <summary>The hub, if it has none of the gateways that this machine knows; otherwise null.</summary>
    public KnownHub? FindNewGateways() =>
        Members?.IntersectBy(machine.Members.Select(known => known.Gateway), member => member.Gateway).Any() == false
            ? Best!.Standing!.Hub
            : null;

    /// <summary>The endpoint of a member that signs with another authority than that of the machine's certificate, or null.</summary>
    public string? FindNewSigner() =>
        Best is { Standing.Hub.Issuer: { Length: > 0 } issuer } best && issuer != SigningAuthority.KeyIdentifierIn(machine.Certificate)
            ? best.Endpoint
            : null;

    private bool IsKnown(ProbeAnswer answer) => machine.Members.Any(member => member.HasHttp(answer.Endpoint));

    private bool IsOfToken(ProbeAnswer answer) => token?.Hubs.Contains(answer.Endpoint) == true;
}
