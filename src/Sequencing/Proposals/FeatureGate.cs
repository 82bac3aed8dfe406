using Quicksilver.Core;

namespace Quicksilver.Sequencing;

/// <summary>
/// Keeps out of the log what a member may not be able to apply, until the hub has been raised. It is asked whether
/// this member leads or not, because it may lead in a moment.
/// </summary>
internal static class FeatureGate
{
    /// <summary>For each command the outcome that refuses it, or null; null if none is refused.</summary>
    /// <param name="level">Feature level of the hub; 0 before it has formed.</param>
    /// <param name="obstacle">What has kept the level from being raised, if that is known.</param>
    public static CommitOutcome?[]? Judge(IReadOnlyList<ReadOnlyMemory<byte>> commands, int level, string? obstacle)
    {
        CommitOutcome?[]? refused = null;
        for (var i = 0; level < FeatureLevels.BulkTransactions && i < commands.Count; i++)
        {
            if (level > 0 && NeedsBulkLevel(commands[i].Span))
            {
                (refused ??= new CommitOutcome?[commands.Count])[i] = BulkCommit.NeedsLevel;
            }
            else if (level < FeatureLevels.Baseline && MustWait(commands[i].Span, level))
            {
                (refused ??= new CommitOutcome?[commands.Count])[i] = level == 0
                    ? CommitOutcome.Unavailable
                    : CommitOutcome.UnavailableBecause(
                        $"The write must wait until the hub has raised its feature level from {level} to {FeatureLevels.Baseline}. "
                        + (obstacle ?? "That takes a moment."));
            }
        }

        return refused;
    }

    private static bool NeedsBulkLevel(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return (CommandView.OptionsOf(bytes) & (CommandOptions.BulkPart | CommandOptions.BulkCommit)) != 0
                || CommandView.Parse(bytes) is { HasLoadMark: true } or { HasInventory: true };
        }
        catch (MalformedDataException)
        {
            // It has no effect, and its outcome says why.
            return false;
        }
    }

    private static bool MustWait(ReadOnlySpan<byte> bytes, int level)
    {
        try
        {
            var command = CommandView.Parse(bytes);
            command = command.Kind == CommandKind.OnBehalf ? command.ReadOnBehalf(out _) : command;

            // From that level on, apply itself rejects what the level lacks. The exception is an option that a member may be unable to parse.
            return level < FeatureLevels.LowestWritable
                ? command.Kind is not (CommandKind.FormCluster or CommandKind.RaiseFeatureLevel)
                : level < FeatureLevels.KeptExpiry && (command.Options & CommandOptions.KeepExpiry) != 0;
        }
        catch (MalformedDataException)
        {
            // It has no effect, and its outcome says why.
            return level < FeatureLevels.LowestWritable;
        }
    }
}
