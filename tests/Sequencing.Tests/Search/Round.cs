namespace Quicksilver.Sequencing.Tests.Search;

/// <summary>What an operator, or time, does to a healthy hub.</summary>
internal enum Operation
{
    Add,
    Remove,

    /// <summary>A member loses its disk, and is repaired.</summary>
    Wipe,

    /// <summary>A member that has its data is repaired.</summary>
    Repair,

    /// <summary>A member misses many writes, and catches up.</summary>
    Lag,
}

/// <summary>A node, by its part in an operation.</summary>
internal enum Role
{
    Leader,
    Follower,
    OtherFollower,

    /// <summary>The node that is added, removed, repaired, or lags.</summary>
    Subject,
}

internal enum Effect
{
    /// <summary>Requests to the victim are lost.</summary>
    Deafen,

    /// <summary>All requests from and to the victim are lost.</summary>
    Isolate,

    /// <summary>The victim is isolated, and killed before the next step of the schedule.</summary>
    Crash,

    /// <summary>The node that appends crashes before the entries are written.</summary>
    CrashBeforeWrite,
}

/// <summary>A fault that fires when a node appends to its Raft log.</summary>
/// <param name="AtChange">True if only entries count that change who votes.</param>
/// <param name="Nth">At which of these appends, from 1.</param>
internal sealed record Trap(Role At, bool AtChange, int Nth, Effect Effect, Role Victim);

/// <summary>One operation with its faults. Afterwards as many nodes stop as the hub must survive.</summary>
/// <param name="Pick">Selects the subject and the followers.</param>
/// <param name="StopsLongestLogs">True if the nodes with the longest logs stop; false if the leader and others by <paramref name="Pick"/>.</param>
internal sealed record Round(Operation Operation, int Pick, IReadOnlyList<Trap> Traps, bool StopsLongestLogs)
{
    /// <param name="size">Members of the hub before the round.</param>
    public static Round Draw(Random random, int size)
    {
        Operation[] possible = size switch
        {
            1 => [Operation.Add],
            2 => [Operation.Add],
            HubSize.Max => [Operation.Remove, Operation.Wipe, Operation.Repair, Operation.Lag, Operation.Lag],
            _ => [Operation.Add, Operation.Add, Operation.Remove, Operation.Wipe, Operation.Wipe, Operation.Repair, Operation.Lag],
        };
        var operation = possible[random.Next(possible.Length)];
        var traps = Enumerable.Range(0, operation == Operation.Lag ? 2 : random.Next(1, 3)).Select(_ => DrawTrap(random, operation));
        return new(operation, random.Next(1_000), [.. traps], StopsLongestLogs: operation == Operation.Lag || random.Next(3) == 0);
    }

    private static Trap DrawTrap(Random random, Operation operation)
    {
        var (at, victim) = ((Role)random.Next(4), (Role)random.Next(4));
        var effect = (Effect)random.Next(4);
        if (operation == Operation.Lag)
        {
            return new(Role.Subject, AtChange: false, random.Next(1, 4), (Effect)random.Next(3), (Role)random.Next(3));
        }

        // A repair changes the voters twice.
        var changes = operation is Operation.Wipe or Operation.Repair ? 2 : 1;
        return random.Next(5) == 0 ? new(at, AtChange: false, random.Next(1, 5), effect, victim) : new(at, AtChange: true, random.Next(changes) + 1, effect, victim);
    }

    public override string ToString() => $"{Operation}; " + string.Join("; ", Traps.Select(trap =>
        $"{trap.Effect} {(trap.Effect == Effect.CrashBeforeWrite ? trap.At : trap.Victim)} at {(trap.AtChange ? "change" : "append")} {trap.Nth} of {trap.At}"));
}
