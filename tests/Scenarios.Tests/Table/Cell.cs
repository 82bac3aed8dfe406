namespace Quicksilver.Scenarios.Tests.Table;

internal enum Caller
{
    SdkWithCertificate,

    /// <summary>By unary gRPC calls.</summary>
    SdkWithCredentials,

    /// <summary>With credentials, over an upgraded connection.</summary>
    SdkOverFrames,
    Http,
    Grpc,
    Consul,
    Ofrep,
    Configuration,

    /// <summary>The watch that the packages for settings and flags keep at a second node.</summary>
    SecondStream,

    /// <summary>An embedded replica whose upstream is the node.</summary>
    Embedded,

    /// <summary>A live table with credentials, at the HTTP port.</summary>
    LiveTable,
}

internal enum Operation
{
    Get,
    GetAbsent,
    GetLarge,

    /// <summary>Of a key that no caller has read at the node before it entered its state.</summary>
    GetUnread,

    /// <summary>In a keyspace that a partial replica does not replicate.</summary>
    GetElsewhere,
    GetLinearizable,
    Scan,

    /// <summary>Resumes from a cursor before the last change of a key.</summary>
    Watch,

    /// <summary>Loads a prefix and, if the node applies changes, receives a later one.</summary>
    LoadAndFollow,
    History,
    Write,

    /// <summary>Of a key that a running rollout has changed in the first ring only.</summary>
    GetStaged,

    /// <summary>The hub answers it, with the ring of the node that was asked.</summary>
    GetStagedLinearizable,
    WriteStaged,
}

internal enum Credential
{
    Rightful,

    /// <summary>A revoked certificate, or a replaced key or secret of a principal that still has its rights.</summary>
    Revoked,

    /// <summary>Of an outside issuer.</summary>
    OutsideToken,

    /// <summary>A valid one, whose trust rule was removed.</summary>
    DistrustedToken,

    /// <summary>Of an outside issuer, for one principal that reads, one that writes, and one whose rule was removed.</summary>
    TokenOfSeveral,
}

internal enum Node
{
    Hub,
    Full,
    Partial,
    Owner,
    Edge,
    CacheOnly,

    /// <summary>A full replica that pulls from the first node of its region, which is <see cref="Full"/>.</summary>
    BehindRelay,
}

/// <summary>In the order in which the cluster goes through them. <see cref="States"/> enters and leaves each.</summary>
internal enum State
{
    /// <summary>Without data, and without a connection to any node that has some.</summary>
    Empty,
    Healthy,

    /// <summary>The replica has restarted, and reads from itself before it reports ready.</summary>
    WarmingUp,
    Paused,
    LowOnDisk,

    /// <summary>The hub itself is low on disk.</summary>
    HubLowOnDisk,
    Moving,

    /// <summary>The regions do not reach the hub, and the hub member does not reach a majority.</summary>
    CutOff,

    /// <summary>Cut off, and the owner of the edge's values is down.</summary>
    OwnerDown,

    /// <summary>The hub member follows a leader, but does not reach the leader's gateway port.</summary>
    CannotForward,

    /// <summary>The hub member has a new Raft address, and waits for <c>qs hub move</c>.</summary>
    AwaitingMove,

    /// <summary>The hub's time had jumped ahead, and was corrected.</summary>
    TimeCorrected,

    /// <summary>The hub has heard of a restore that was only a test.</summary>
    Fenced,
    Restored,
}

/// <summary>One combination of the table. A new value of an axis is thereby tested beside all others.</summary>
internal readonly record struct Cell(Caller Caller, Operation Operation, Credential Credential, Node Node, State State)
{
    /// <summary>All combinations that exist.</summary>
    public static IReadOnlyList<Cell> All { get; } =
    [
        .. from state in Enum.GetValues<State>()
           from node in Enum.GetValues<Node>()
           from caller in Enum.GetValues<Caller>()
           from credential in Enum.GetValues<Credential>()
           from operation in Enum.GetValues<Operation>()
           let cell = new Cell(caller, operation, credential, node, state)
           where cell.IsOffered && cell.CanBeEntered
           select cell,
    ];

    public bool IsSharded => Node is Node.Owner or Node.Edge or Node.CacheOnly;

    public bool IsRevoked => Credential is Credential.Revoked or Credential.DistrustedToken;

    public bool IsOutside => Credential is Credential.OutsideToken or Credential.DistrustedToken or Credential.TokenOfSeveral;

    public bool IsWrite => Operation is Operation.Write or Operation.WriteStaged;

    public bool NeedsLeader => IsWrite || Operation is Operation.GetLinearizable or Operation.GetStagedLinearizable;

    private bool IsOffered => Caller switch
    {
        Caller.SdkWithCertificate or Caller.Embedded when IsOutside => false,

        // Its port serves one keyspace. The second port, for the staged one, needs a node that has started.
        Caller.Consul when Operation == Operation.GetStaged => (Node, State) != (Node.Hub, State.Empty),
        Caller.Consul => !NeedsLeader && Operation is not (Operation.GetElsewhere or Operation.History),
        Caller.Ofrep or Caller.Configuration or Caller.LiveTable when Operation == Operation.GetStaged => true,
        Caller.Ofrep => Operation is Operation.Get or Operation.GetAbsent or Operation.GetUnread or Operation.Scan or Operation.LoadAndFollow,
        Caller.SecondStream => Operation is Operation.Watch,
        Caller.Configuration or Caller.LiveTable =>
            Operation is Operation.Get or Operation.GetLarge or Operation.GetUnread or Operation.LoadAndFollow,

        // It has its own data, so it does not depend on the subset of its upstream.
        Caller.Embedded => Operation is not Operation.GetElsewhere,
        _ => true,
    };

    private bool CanBeEntered => State switch
    {
        State.WarmingUp or State.Paused or State.LowOnDisk => Node != Node.Hub,
        State.OwnerDown => Node == Node.Edge,
        State.CannotForward or State.AwaitingMove => Node == Node.Hub,

        // A sharded region has no snapshot for it: see the limits in docs/shards.md.
        State.Restored => !(Caller == Caller.Embedded && IsSharded),
        _ => true,
    };

    /// <summary>Few cells among which every combination of values of so many axes occurs, if any cell has it. Always the same ones.</summary>
    public static List<Cell> Covering(int axes)
    {
        int[] masks = [.. Enumerable.Range(0, 1 << 5).Where(mask => int.PopCount(mask) == axes)];
        var cells = All.ToArray();
        new Random(1).Shuffle(cells);
        var (covered, chosen) = (new HashSet<long>(), new List<Cell>());

        // Greedy: first the cells that add the most.
        for (var wanted = masks.Length; wanted > 0; wanted--)
        {
            foreach (var cell in cells.Where(cell => masks.Count(mask => !covered.Contains(cell.Project(mask))) >= wanted))
            {
                chosen.Add(cell);
                covered.UnionWith(masks.Select(cell.Project));
            }
        }

        // Some rules need three values to meet, so every caller also gets a cell of each rule.
        return [.. chosen.Union(chosen.Concat(cells).DistinctBy(cell => (cell.Caller, Rules.Of(cell))))];
    }

    /// <summary>Equal for two cells that agree on the axes whose bits are set.</summary>
    public long Project(int mask)
    {
        ReadOnlySpan<int> values = [(int)Caller, (int)Operation, (int)Credential, (int)Node, (int)State];
        var projection = 0L;
        for (var axis = 0; axis < values.Length; axis++)
        {
            projection = (projection << 8) + ((mask & (1 << axis)) == 0 ? 0 : values[axis] + 1);
        }

        return projection;
    }

    public override string ToString() => $"{State}/{Node}/{Caller}/{Credential}/{Operation}";
}
