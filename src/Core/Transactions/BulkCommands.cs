using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Tells bulk work, such as the batches of an import or of a rollout, from the small writes that must not wait behind it. It goes by size
/// alone, so callers of all versions need not say what they send.
/// </summary>
internal static class BulkCommands
{
    private const int Mutations = 200;

    /// <summary>Of a transaction with several keys.</summary>
    private const int Bytes = 16 << 10;

    /// <summary>Of one with a single key.</summary>
    private const int SingleBytes = 256 << 10;

    /// <summary>Less than <see cref="Mutations"/> take.</summary>
    private const int MinBytes = 600;

    public static bool AreIn(IReadOnlyList<ReadOnlyMemory<byte>> commands)
    {
        for (var i = 0; i < commands.Count; i++)
        {
            if (IsBulk(commands[i].Span))
            {
                return true;
            }
        }

        return false;
    }

    private static bool IsBulk(ReadOnlySpan<byte> bytes)
    {
        try
        {
            // The commit of a bulk transaction is short, but takes as long as all of its parts.
            var isCommit = (CommandView.OptionsOf(bytes) & CommandOptions.BulkCommit) != 0;
            if (isCommit || bytes.Length < MinBytes)
            {
                return isCommit;
            }

            var command = CommandView.Parse(bytes);
            command = command.Kind == CommandKind.OnBehalf ? command.ReadOnBehalf(out _) : command;
            var count = command.Kind == CommandKind.Transaction
                ? new ByteReader(command.MutationBytes).ReadCount(Limits.MaxMutations, "the number of mutations")
                : 0;
            return count >= Mutations || (count > 0 && bytes.Length >= (count == 1 ? SingleBytes : Bytes));
        }
        catch (MalformedDataException)
        {
            // Whoever validates it says so.
            return false;
        }
    }
}
