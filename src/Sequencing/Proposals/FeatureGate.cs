using System.Text;
using Quicksilver.Model;
using Quicksilver.Policies;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// Keeps out of the log what some member may not know yet. Whoever hands over commands asks it, whether this member leads or not: it may in a moment.
/// </summary>
internal static class FeatureGate
{
    /// <summary>Below that level, a right to write <c>*</c> would include the shard tables.</summary>
    private const string NeedsShardsLevel = "The hub does not know shards yet. Run qs hub upgrade.";

    private const string NeedsRolloutsLevel = "The hub does not know rollouts yet. Run qs hub upgrade.";

    private const string NeedsAdminLevel = "The hub does not know the rights --maintain, --audit and --backup yet. Run qs hub upgrade.";

    private static readonly byte[] s_adminRight = Encoding.ASCII.GetBytes($"role {AccessRows.RightRolePrefix}");

    /// <summary>For each command the outcome that refuses it, or null; null where none is refused.</summary>
    /// <param name="level">Feature level of the hub.</param>
    public static CommitOutcome?[]? Judge(IReadOnlyList<ReadOnlyMemory<byte>> commands, int level, NodeStore store)
    {
        CommitOutcome?[]? refused = null;
        for (var i = 0; level < EntryApplier.SupportedFeatureLevel && i < commands.Count; i++)
        {
            if (ProblemOf(commands[i].Span, level, store) is { } problem)
            {
                (refused ??= new CommitOutcome?[commands.Count])[i] = CommitOutcome.Denied(problem);
            }
        }

        return refused;
    }

    /// <summary>Apply cannot reject these rights: members of earlier versions take them for roles, and accept them.</summary>
    private static bool GivesAdminRight(in CommandView command, NodeStore store)
    {
        if (command.Kind != CommandKind.Transaction || command.MutationBytes.IndexOf(s_adminRight) < 0)
        {
            return false;
        }

        using var view = store.AcquireView();
        return view.FindKeyspace(command.Keyspace)?.Name == AccessPolicy.Keyspace;
    }

    private static string? ProblemOf(ReadOnlySpan<byte> bytes, int level, NodeStore store)
    {
        // The second byte is the kind: what no level knows is looked at no further.
        var kind = bytes.Length > 1 ? (CommandKind)bytes[1] : default;
        if (kind == CommandKind.OnBehalf && level < EntryApplier.AccessFeatureLevel)
        {
            // Members of the first version stop at it.
            return EntryApplier.NeedsAccessLevel;
        }

        if (kind is not (CommandKind.Transaction or CommandKind.OnBehalf or CommandKind.CreateKeyspace))
        {
            return null;
        }

        try
        {
            var command = CommandView.Parse(bytes);
            command = kind == CommandKind.OnBehalf ? command.ReadOnBehalf(out _) : command;
            if (KeptExpiry.ProblemOf(command, level) is { } problem)
            {
                return problem;
            }

            if (command.Kind != CommandKind.CreateKeyspace)
            {
                return level < FeatureLevels.Guards && (command.Options & CommandOptions.OverrideGuard) != 0 ? EntryApplier.NeedsGuardsLevel
                    : level < EntryApplier.LargeValuesFeatureLevel && (command.Options & CommandOptions.LargeValues) != 0 ? EntryApplier.NeedsLargeValuesLevel
                    : level < FeatureLevels.AdminRights && GivesAdminRight(command, store) ? NeedsAdminLevel
                    : null;
            }

            // Members of earlier versions do not judge by the policies that others would make.
            command.ReadKeyspaceChange(out var name, out _);
            return level < EntryApplier.AccessFeatureLevel && name == AccessPolicy.Keyspace ? EntryApplier.NeedsAccessLevel
                : level < FeatureLevels.Guards && name == GuardPolicy.Keyspace ? EntryApplier.NeedsGuardsLevel
                : level < FeatureLevels.GuardsByName && name == ShardTable.Keyspace ? NeedsShardsLevel
                : level < FeatureLevels.Rollouts && name == RolloutNames.Keyspace ? NeedsRolloutsLevel
                : null;
        }
        catch (MalformedDataException)
        {
            // It has no effect, and its outcome says why.
            return null;
        }
    }
}
