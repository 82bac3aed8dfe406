using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>Refuses to revoke the key that a hub member uses. A hub that loses its majority by a revocation cannot undo it.</summary>
internal static class MemberSafeguard
{
    /// <summary>A smaller hub refuses to remove a member.</summary>
    private const int MinForRemoval = 3;

    /// <summary>Throws <see cref="InvalidDataException"/> unless the hub is known not to need the key.</summary>
    /// <param name="joinedKey">The key with which a machine has last joined under this name; null if none has.</param>
    /// <param name="regardless">How to revoke it anyway.</param>
    /// <param name="isFile">A name must have left the hub. A file is accepted as long as the other members are a majority.</param>
    public static async Task RequireUnusedAsync(
        Invocation run, NodeId name, string key, string? joinedKey, string regardless, bool isFile)
    {
        string cause = "it is a member of the hub", advice;
        try
        {
            var nodes = (await run.Inspector.StatusAsync(run.Cancellation)).Nodes;
            var leader = nodes.Where(node => node.RaftRole == RaftRole.Leader).MaxBy(node => node.Term.Value)
                ?? throw new QuicksilverException(QuicksilverErrorCode.Unavailable, "no leader of the hub answers");
            if (!leader.Members.Contains(name.Value) && !(joinedKey == key && await IsInvitedAsync(run, name)))
            {
                return;
            }

            var working = nodes.Where(node => node is { RaftRole: RaftRole.Leader or RaftRole.Follower, Revocation: null })
                .Select(node => node.Node.Value).Intersect(leader.Members).ToList();

            // The key of a member is not known if it was made by hand, and the member is down.
            var used = nodes.FirstOrDefault(node => node.Node == name)?.CertificateKey ?? joinedKey;
            var isSpare = working.Count(other => other != name.Value) > leader.Members.Length / 2;
            if ((isFile && isSpare) || (used is not null && used != key && joinedKey != key))
            {
                return;
            }

            advice = joinedKey is null ? HowToChangeKey(name, leader.Setup) : HowToRemove(name.Value, leader.Members, working);
        }
        catch (QuicksilverException e)
        {
            cause = $"qs could not check that it has left the hub ({e.Message.TrimEnd('.')})";
            advice = "Repeat this command with the certificate 'admin' at a hub member, while the hub has a leader.";
        }

        throw new InvalidDataException($"{name} was not revoked, because {cause}. The hub could lose its majority, "
            + $"which it also needs to undo a revocation. {advice} To revoke it regardless, {regardless}.");
    }

    private static async Task<bool> IsInvitedAsync(Invocation run, NodeId name)
    {
        await using var administrator = run.HubAdministrator;
        var hub = await administrator.MembersAsync(run.Deadline, run.Cancellation);

        // It may have become a member since the status.
        return hub.Members.Concat(hub.Invited).Any(member => member.Node == name);
    }

    private static string HowToChangeKey(NodeId name, string? setup) => setup == SetupAdvice.Chart
        ? $"Give {name} a new key first (kubernetes.md#revoke-the-key-of-a-node)."
        : $"Run 'qs certificates renew {name} --new-key' where ca.key is, copy the new files to {name}, and let it run with them first.";

    private static string HowToRemove(string name, string[] members, List<string> working)
    {
        var remove = $"'qs hub remove {name}{(working.Contains(name) ? " --force" : "")}'";
        if (members.Contains(name) && members.Length < MinForRemoval)
        {
            return $"Give the hub three members first. For each new one, {SetupAdvice.AddMember(SetupAdvice.Joined)}. Then run {remove}.";
        }

        var others = members.Where(member => member != name).ToList();
        return others.Count(working.Contains) > others.Count / 2
            ? $"Run {remove} first."
            : $"The hub lacks {string.Join(" and ", others.Except(working))} already: run 'qs status', and follow its advice first. "
                + $"Then run {remove}.";
    }
}
