using System.Collections.Immutable;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;

namespace Quicksilver.Simulation.Rollouts;

/// <summary>The store and the driver around the product's state machine. A key's value is a number.</summary>
internal sealed class FleetHub : IStagedCopies
{
    public const string Name = "routes", Next = "routes.next";

    private RolloutStateMachine _machine = new(Name);
    private int _restores;

    public FleetHub(ImmutableDictionary<string, int> rows) =>
        Store = new(ImmutableDictionary<string, ImmutableDictionary<string, int>>.Empty.Add(Name, rows), RolloutState.None, null, 0, 0, 1);

    /// <summary>All that a backup has.</summary>
    public sealed record Stored(
        ImmutableDictionary<string, ImmutableDictionary<string, int>> Copies, RolloutState State, RolloutOrder? Order, long OrderRevision,
        long NextSequence, long Revision);

    public Stored Store
    {
        get;
        private set
        {
            field = value;
            Committed?.Invoke();
        }
    }

    public Action? Committed { get; set; }

    public RolloutState State => Store.State;

    public bool IsDiskLow { get; set; }

    /// <summary>True if copies take so long that orders come between. A push is never slow.</summary>
    public bool IsSlow { get; set; }

    /// <summary>Of a ring, or of the stable copy if there is no such ring.</summary>
    public ImmutableDictionary<string, int> RowsOf(string copy) => Store.Copies.GetValueOrDefault(copy) ?? Store.Copies[Name];

    /// <param name="value">0 deletes the key.</param>
    /// <returns>False if the hub does not take the write now.</returns>
    public bool Write(string key, int value)
    {
        if (IsDiskLow || State is { Phase: RolloutPhase.Off or RolloutPhase.Discarding or RolloutPhase.Closing or RolloutPhase.Removing }
            or { Phase: RolloutPhase.Preparing, FormerRings: 0 })
        {
            return false;
        }

        Put(Next, value == 0 ? RowsOf(Next).Remove(key) : RowsOf(Next).SetItem(key, value));
        return true;
    }

    public void Send(RolloutOrder order) =>
        Store = Store with { Order = order, OrderRevision = Store.Revision + 1, Revision = Store.Revision + 1 };

    /// <summary>The new leader knows only what the state row has.</summary>
    public void ChangeLeader() => (_machine, Store) = (new(Name), Store with { State = RolloutState.Read(State.ToBytes())! });

    public void Restore(Stored backup) => (_restores, _machine, Store) = (_restores + 1, new(Name), backup);

    /// <summary>Makes steps until there is none, or one cannot end.</summary>
    public void Run(long now, IReadOnlyList<RegionEvidence>? evidence)
    {
        RolloutFacts Facts() => new(State, now, $"{_restores}", Store.Revision, this)
        {
            Order = Store.Order, OrderRevision = Store.OrderRevision, NextSequence = Store.NextSequence, Exists = Store.Copies.ContainsKey,
            Evidence = evidence,
            SpareBytes = IsDiskLow ? -1 : long.MaxValue,
        };
        while (_machine.Decide(Facts()) is { } state)
        {
            var rest = state.Order == Store.OrderRevision ? Store with { Order = null, OrderRevision = 0 } : Store;
            Store = rest with { State = state, Revision = Store.Revision + 1 };
            if (state.IsSettled)
            {
                continue;
            }

            var result = WorkResult.Done;
            foreach (var work in RolloutPhases.WorkOf(Name, state).TakeWhile(_ => result.Problem is null))
            {
                var takesBack = state.Phase is RolloutPhase.Aborting or RolloutPhase.Discarding;
                var addsData = work is RolloutWork.Start || (work is RolloutWork.Copy copy && Compare(copy.From, copy.To, 1).Count > 0);
                if (state.Push is null && (IsSlow || (IsDiskLow && !takesBack && addsData)))
                {
                    return;
                }

                result = Do(work);
            }

            Store = Store with { State = RolloutPhases.After(Facts(), result), Revision = Store.Revision + 1 };
        }
    }

    public IReadOnlyList<Key> Compare(string one, string other, int maxCount) =>
    [
        .. RowsOf(one).Keys.Union(RowsOf(other).Keys)
            .Where(key => RowsOf(one).GetValueOrDefault(key) != RowsOf(other).GetValueOrDefault(key))
            .Order(StringComparer.Ordinal).Take(maxCount).Select(key => Key.From(key)),
    ];

    public ulong HashOf(string copy, Key key) => (ulong)RowsOf(copy).GetValueOrDefault(key.ToString()) << 48;

    public long SizeOf(string copy) => RowsOf(copy).Count;

    private WorkResult Do(RolloutWork work)
    {
        switch (work)
        {
            case RolloutWork.RequireEqual check when Compare(check.Keyspace, check.Other, 1).Count > 0:
                return new("Run 'qs rollout discard'.");
            case RolloutWork.Create create when !Store.Copies.ContainsKey(create.Keyspace):
                Put(create.Keyspace, []);
                break;
            case RolloutWork.Delete delete:
                Store = Store with { Copies = Store.Copies.Remove(delete.Keyspace), Revision = Store.Revision + 1 };
                break;
            case RolloutWork.Copy { Keys: [var pushed] } copy when Key.From(pushed.Key).ToString() is var key:
                Put(copy.To, Store.Copies[copy.To].SetItem(key, Store.Copies[copy.From][key]));
                break;
            case RolloutWork.Copy copy:
                Put(copy.To, Store.Copies[copy.From]);
                break;
            case RolloutWork.Push push:
                return Do(new RolloutWork.Copy(push.From, push.To, push.Keys.Keys));
            case RolloutWork.Start start:
                var source = (Store.Revision, Store.NextSequence);
                Put(start.To, RowsOf(start.From));
                return new() { Source = source, IsUnchanged = Compare(start.From, start.Stable, 1).Count == 0 };
        }

        return WorkResult.Done;
    }

    private void Put(string copy, ImmutableDictionary<string, int> rows) => Store = Store with
    {
        Copies = Store.Copies.SetItem(copy, rows), Revision = Store.Revision + 1,
        NextSequence = Store.NextSequence + (copy == Next ? 1 : 0),
    };
}
