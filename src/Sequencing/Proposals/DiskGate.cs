using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>Keeps out of the log what the leader's disk has no space for.</summary>
internal static class DiskGate
{
    /// <summary>Small deletes, which free the disk, and small changes of rights, which revoke a leaked credential, may use the reserve down to this.</summary>
    internal const long MinFreeBytesForAccess = 16L << 20;

    /// <summary>The rows of a bulk transaction go to the write-ahead log and to a table file, and the replaced rows are kept.</summary>
    private const int BulkCopies = 3;

    private const int MaxAccessCommandBytes = 4 * AccessRule.MaxBytes;

    /// <summary>For each command the outcome that refuses it, or null; null if none is refused.</summary>
    public static CommitOutcome?[]? Judge(IReadOnlyList<ReadOnlyMemory<byte>> commands, NodeStore store)
    {
        var (room, low) = (store.Disk.Room, store.Disk.Problem);
        CommitOutcome?[]? refused = null;
        for (var i = 0; i < commands.Count; i++)
        {
            var command = commands[i].Span;
            if ((low is not null && !Fits(command, room, store) ? low : ProblemOfBulk(command, store.Disk)) is { } problem)
            {
                (refused ??= new CommitOutcome?[commands.Count])[i] = CommitOutcome.UnavailableBecause(problem);
            }
        }

        return refused;
    }

    /// <summary>The commit of a bulk transaction is small, but no member can refuse to write all of its rows.</summary>
    private static string? ProblemOfBulk(ReadOnlySpan<byte> bytes, DiskSpace disk)
    {
        try
        {
            if ((CommandView.OptionsOf(bytes) & CommandOptions.BulkCommit) == 0)
            {
                return null;
            }

            var command = CommandView.Parse(bytes);
            var totals = (command.Kind == CommandKind.OnBehalf ? command.ReadOnBehalf(out _) : command).ReadBulkCommit();
            var partBytes = Limits.DefaultPartBytes + (totals.Puts > 0 ? Limits.MaxValueBytes : 0);
            return disk.MeasureFor(BulkCopies * Math.Min((long)totals.Parts * partBytes, Limits.MaxBulkBytes));
        }
        catch (MalformedDataException)
        {
            // It has no effect, and its outcome says why.
            return null;
        }
    }

    private static bool Fits(ReadOnlySpan<byte> bytes, DiskRoom room, NodeStore store)
    {
        try
        {
            var command = CommandView.Parse(bytes);
            if (room == DiskRoom.None ? command.IsOfHub : !command.AddsData)
            {
                return true;
            }

            var isSmall = bytes.Length <= MaxAccessCommandBytes;
            return store.Disk.LastFreeBytes >= MinFreeBytesForAccess
                && ((isSmall && (!command.AddsData || ChangesAccess(command, store))) || SteersRollout(command, isSmall, store));
        }
        catch (MalformedDataException)
        {
            // It has no effect, and its outcome says why.
            return true;
        }
    }

    /// <summary>A bad change must be taken back on a low disk too: orders, states and those copies pass, but no ring advances.</summary>
    private static bool SteersRollout(CommandView command, bool isSmall, NodeStore store)
    {
        command = command.Kind == CommandKind.OnBehalf ? command.ReadOnBehalf(out _) : command;
        using var view = store.AcquireView();
        if (command.Kind == CommandKind.DeleteKeyspace)
        {
            // Copies that did not fit.
            command.ReadKeyspaceName(out var copy);
            return store.Rollouts.Of(view).Find(RolloutNames.AsRing(copy.Value)?.Staged ?? copy.Value)?.State.Phase
                is RolloutPhase.Removing or RolloutPhase.Preparing;
        }

        if (command.Kind != CommandKind.Transaction || view.FindKeyspace(command.Keyspace) is not { Name: var name })
        {
            return false;
        }

        return name == RolloutNames.Keyspace
            ? isSmall || command.IsRolloutStep
            : command.IsRolloutStep && store.Rollouts.Of(view).Find(name.Value)?.State
                is { Push: not null } or { Phase: RolloutPhase.Aborting or RolloutPhase.Discarding };
    }

    private static bool ChangesAccess(CommandView command, NodeStore store)
    {
        command = command.Kind == CommandKind.OnBehalf ? command.ReadOnBehalf(out _) : command;
        if (command.Kind != CommandKind.Transaction)
        {
            return command.Kind == CommandKind.CreateKeyspace && WriteRights.NamedBy(command) == AccessPolicy.Keyspace;
        }

        using var view = store.AcquireView();
        return view.FindKeyspace(AccessPolicy.Keyspace)?.Id == command.Keyspace;
    }
}
