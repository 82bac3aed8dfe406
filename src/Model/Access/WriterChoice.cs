using Quicksilver.Core;

using Member = (string Principal, string Credential);

namespace Quicksilver.Model;

/// <summary>Finds the members of a <see cref="PrincipalSet"/> that permit one command.</summary>
/// <param name="skipsUnchanged">The setting of the keyspace.</param>
internal sealed class WriterChoice(
    AccessPolicy policy, RolloutPolicy rollouts, LogTime now, ReadOnlyMemory<byte> bytes, KeyspaceName keyspace, bool skipsUnchanged)
{
    private readonly RightsTarget _target = rollouts.RightsOf(keyspace.Value);

    /// <summary>All that apply asks of a writer's rights. A higher value is a better choice.</summary>
    [Flags]
    private enum Fit
    {
        None = 0,
        Sees = 1,
        Compares = 2,
        Manages = 4,
        Writes = 8,
    }

    /// <summary>The members, the best first.</summary>
    public Member[] Rank(Member[] members) => [.. members.OrderByDescending(member => FitOf([member]))];

    /// <summary>Members that permit together what none permits alone, without any that is not needed. Null if there are none.</summary>
    /// <param name="ranked">From <see cref="Rank"/>.</param>
    public List<Member>? Combine(Member[] ranked)
    {
        var best = FitOf(ranked);
        if (best < Fit.Writes || FitOf([ranked[0]]) == best)
        {
            return null;
        }

        var needed = ranked.ToList();
        for (var i = needed.Count - 1; i >= 0; i--)
        {
            var others = needed.FindAll(member => member != ranked[i]);
            needed = FitOf(others) == best ? others : needed;
        }

        return needed;
    }

    private Fit FitOf(IEnumerable<Member> members)
    {
        // A region does not know the level of the hub.
        var names = members.Where(member => policy.HasCredential(member.Principal, member.Credential)).Select(member => member.Principal);
        var who = policy.Of(names, now).At(FeatureLevels.PrincipalSets);
        var command = CommandView.Parse(bytes.Span);
        if (WriteRights.Judge(who, "", _target, command) is not null)
        {
            return who.Sees(_target) ? Fit.Sees : Fit.None;
        }

        if (command.Kind != CommandKind.Transaction)
        {
            return Fit.Writes;
        }

        var skips = skipsUnchanged || (command.Options & CommandOptions.SkipUnchanged) != 0;
        return Fit.Writes | (Manages(who, command) ? Fit.Manages : Fit.None)
            | (skips && WriteRights.MayCompare(who, _target, command) ? Fit.Compares : Fit.None);
    }

    /// <summary>False if the command overrides or changes guards of a keyspace that the writer does not manage.</summary>
    private bool Manages(Principal who, in CommandView command)
    {
        if (keyspace == GuardPolicy.Keyspace)
        {
            var mutations = new ByteReader(command.MutationBytes);
            for (var left = mutations.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
            {
                if (!GuardPolicy.MayChange(who, MutationFormat.Read(ref mutations), rollouts))
                {
                    return false;
                }
            }
        }

        return (command.Options & CommandOptions.OverrideGuard) == 0 || who.MayManage(_target);
    }
}
