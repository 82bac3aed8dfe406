using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// Keeps two mistakes out of the log: the deletion of a system keyspace or of its rows by a prefix, and a new trust rule that admits every
/// customer of a shared issuer. Apply does not check them, so they need no feature level. Each command is judged by the newest View, so a
/// rule and its issuer that are in flight together can pass; <c>qs status</c> names such a rule.
/// </summary>
internal static class PolicyGate
{
    /// <summary>For each command the outcome that refuses it, or null; null if none is refused.</summary>
    public static CommitOutcome?[]? Judge(IReadOnlyList<ReadOnlyMemory<byte>> commands, NodeStore store)
    {
        CommitOutcome?[]? refused = null;
        for (var i = 0; i < commands.Count; i++)
        {
            if (ProblemOf(commands[i].Span, store) is { } problem)
            {
                (refused ??= new CommitOutcome?[commands.Count])[i] = CommitOutcome.Guarded(problem);
            }
        }

        return refused;
    }

    private static string? ProblemOf(ReadOnlySpan<byte> bytes, NodeStore store)
    {
        try
        {
            var command = CommandView.Parse(bytes);
            command = command.Kind == CommandKind.OnBehalf ? command.ReadOnBehalf(out _) : command;
            if (command.Kind == CommandKind.DeleteKeyspace)
            {
                command.ReadKeyspaceName(out var deleted);
                return ProblemOfDeletion(deleted, "it cannot be deleted");
            }

            // Most writes end here, without a View.
            var mutations = command.MutationBytes;
            if (command.Kind != CommandKind.Transaction || command.IsRolloutStep
                || (!command.DeletesPrefixes && mutations.IndexOf("trust/"u8) < 0 && mutations.IndexOf("issuer/"u8) < 0))
            {
                return null;
            }

            using var view = store.AcquireView();
            return view.FindKeyspace(command.Keyspace) is not { Name: var name } ? null
                : command.DeletesPrefixes ? ProblemOfDeletion(name, "its keys cannot be deleted by a prefix")
                : name == AccessPolicy.Keyspace && store.Access.StoredIn(view) is { } policy ? ProblemOfTrust(policy, mutations)
                : null;
        }
        catch (MalformedDataException)
        {
            // It has no effect, and its outcome says why.
            return null;
        }
    }

    private static string? ProblemOfDeletion(KeyspaceName keyspace, string consequence) => SystemKeyspaces.Find(keyspace.Value) is var (content, removal)
        ? $"Keyspace '{keyspace}' stores {content}, so {consequence}. To remove one item, use {removal}"
        : null;

    /// <summary>A stored rule may stay, so that the other rules of its principal can still be changed.</summary>
    private static string? ProblemOfTrust(AccessPolicy before, ReadOnlySpan<byte> mutations)
    {
        static string IdOf(OpenRule open) => $"{open.Principal} {open.Issuer.Url} {open.Rule}";
        var after = IRowPolicy<AccessPolicy>.WithMutations(before, mutations);
        return SharedIssuer.OpenRulesOf(after.Trust).ExceptBy(SharedIssuer.OpenRulesOf(before.Trust).Select(IdOf), IdOf).FirstOrDefault() is { } added
            ? $"A rule of '{added.Principal}' would trust {added.Issuer.Everybody}. Give that rule a claim such as {added.Issuer.Example}"
            : null;
    }
}
