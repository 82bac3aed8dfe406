using System.Text;
using Quicksilver.Core;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// Finds commands of principals that apply would refuse, so that whoever has no rights cannot fill the log with them. It judges by the newest View of
/// this member, which is certain behind a read barrier only. Apply judges all the same.
/// Credentials are checked only here: they are not in the log. So a write that is queued while its key is being removed may
/// still be committed.
/// </summary>
internal sealed class RightsGate(NodeStore store, Func<EntryApplier> applier, ILogClock clock)
{
    /// <summary>For each command the outcome that refuses it, or null; null where none is refused.</summary>
    public CommitOutcome?[]? Judge(IReadOnlyList<ReadOnlyMemory<byte>> commands)
    {
        CommitOutcome?[]? refused = null;
        for (var i = 0; i < commands.Count; i++)
        {
            // The second byte is the kind: others are looked at no further.
            if (commands[i].Length > 1 && (CommandKind)commands[i].Span[1] == CommandKind.OnBehalf
                && Judge(commands[i].Span, AuthoredCommands.CredentialOf(commands, i)) is { } refusal)
            {
                (refused ??= new CommitOutcome?[commands.Count])[i] = refusal;
            }
        }

        return refused;
    }

    private CommitOutcome? Judge(ReadOnlySpan<byte> command, string? credential)
    {
        var wanted = CommandView.Parse(command).ReadOnBehalf(out var principal);
        var now = clock.Now;
        using var view = store.AcquireView();
        if (store.Access.Judge(view, Encoding.ASCII.GetString(principal), credential, wanted, now) is not { } refusal)
        {
            return null;
        }

        // Asked after the View was taken, so that it knows all that happened before the right was lost. A retry of that hears so from apply.
        var known = applier().Recall(command, now);
        return known is { Kind: CommitKind.Committed } ? null : known ?? refusal;
    }
}
