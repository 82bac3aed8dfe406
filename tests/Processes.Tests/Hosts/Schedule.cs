namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>Random faults. The seed determines all of them, whatever the cluster does.</summary>
internal sealed class Schedule(int seed)
{
    private static readonly string[] Members = ["leader", "leader", "hub-0", "hub-1", "hub-2"];
    private static readonly string[] Replicas = ["eu-0", "eu-1", "eu-2", "us-0"];
    private static readonly string[] Nodes = [.. Members, .. Replicas];
    private static readonly string?[] Owners = ["eu-0,eu-1,eu-2", "eu-0,eu-1", "eu-0,eu-2", "eu-1,eu-2", null];

    private readonly Random _random = new(seed);

    /// <summary>The place in <see cref="Owners"/> of the last move. The first is how a run starts.</summary>
    private int _owners;

    /// <summary>Faults that are injected together, and for how long at least.</summary>
    internal sealed record Step(IReadOnlyList<IFault> Faults, TimeSpan Duration);

    /// <summary>Most steps are short. One in 12 outlasts the timeouts of membership and replication.</summary>
    public Step Next()
    {
        IFault[] faults = Pick<IFault[]>(
            (8, () => [OfNetwork()]),
            (6, () => [OfProcess()]),
            (4, () => [OfNetwork(), OfProcess()]),
            (1, () => [OfMembers()]),
            (3, () => [OfMembers(), OfNetwork()]),
            (2, () => [OfMembers(), OfProcess()]),
            (4, WithMove),
            (2, () => [OfReplication()]),
            (2, () => [OfReplication(), OfNetwork()]),
            (1, () => [OfReplication(), new Kill(Any(Members))]),
            (1, () => [new StrayReplica()]),
            (1, () => [new LostDisk(Any(Nodes))]),
            (1, () => [new Restore(keepsOldDisks: _random.Next(2) == 0)]));
        return new(faults, TimeSpan.FromSeconds(_random.Next(12) == 0 ? _random.Next(20, 31) : _random.Next(3, 9)));
    }

    /// <summary>A change of the members, and a fault that meets it.</summary>
    public Step NextMemberChange() => new([OfMembers(), _random.Next(3) > 0 ? OfNetwork() : OfProcess()], TimeSpan.FromSeconds(_random.Next(3, 9)));

    /// <summary>A move of shards, and faults that meet it.</summary>
    public Step NextShardMove() => new(WithMove(), TimeSpan.FromSeconds(_random.Next(3, 9)));

    private IFault[] WithMove()
    {
        _owners = (_owners + _random.Next(1, Owners.Length)) % Owners.Length;
        var isInterrupted = _random.Next(3) > 0;
        var move = new ShardMove(Owners[_owners], isInterrupted, isCancelled: _random.Next(4) == 0);
        IFault[] others = Pick<IFault[]>(
            (2, () => [OfNetwork()]),
            (2, () => [OfProcess()]),
            (3, () => [new Cut("eu", "hub"), new Kill(Any("eu-0", "eu-1", "eu-2"))]),
            (2, () => [OfReplication()]),
            (1, () => [new LostDisk(Any("eu-0", "eu-1", "eu-2"))]));
        return isInterrupted && _random.Next(2) == 0 ? [move, .. others, move.Resumed] : [move, .. others];
    }

    private Cut OfNetwork() => Pick<Cut>(
        (3, () => Cut.Drop(Any(Nodes))),
        (2, () => new(Any(Members), "hub")),
        (2, () => new(Any("eu", "us"), "hub")),
        (1, () => new("leader", "follower")),
        (1, () => new("eu-0", "eu-1")),
        (1, () => new(Any(Members), "eu us")),
        (2, () => new(Any(Nodes), "hosts", isOneWay: true)),
        (2, () => new("hosts", Any(Nodes), isOneWay: true)));

    private IFault OfProcess() => Pick<IFault>(
        (4, () => new Kill(Any(Nodes))),
        (1, () => new Kill(Any(Nodes), isGraceful: true)),
        (1, () => new Kill(Any("hub", "eu", "leader follower"))),
        (4, () => new Pause(Any(Nodes))));

    private IFault OfReplication() => Pick<IFault>(
        (2, () => new PausedReplication(Any(Replicas))),
        (1, () => new PausedReplication("eu")),
        (3, () => new LowDisk(Any(Replicas))));

    private MemberChange OfMembers() => new(Any(Members), isRepair: _random.Next(3) > 0);

    private string Any(params string[] words) => words[_random.Next(words.Length)];

    private T Pick<T>(params (int Weight, Func<T> Make)[] choices)
    {
        var lot = _random.Next(choices.Sum(choice => choice.Weight));
        return choices.First(choice => (lot -= choice.Weight) < 0).Make();
    }
}
