using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>Lists, follows and steers rollouts, for <c>qs</c> and the dashboard. It needs rights to <see cref="RolloutNames.Keyspace"/>.</summary>
internal sealed class RolloutClient(IQuicksilverClient client) : RolloutReader(client)
{
    /// <summary>The staged keyspaces, by name.</summary>
    public async IAsyncEnumerable<(string Name, RolloutState State)> ListAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        if (!await HasRowsAsync(ReadOptions.Session, cancellation).ConfigureAwait(false))
        {
            yield break;
        }

        await foreach (var row in Rows.ScanAsync(cancellation: cancellation).ConfigureAwait(false))
        {
            if (RolloutNames.Without(row.Key.ToString(), RolloutNames.StateSuffix) is { } name
                && RolloutState.Read(row.Entry.Value.Span) is { Phase: not RolloutPhase.Off } state)
            {
                yield return (name, state);
            }
        }
    }

    /// <summary>Returns when the hub has carried the order out, or has refused it: see <see cref="RolloutState.Refusal"/>.</summary>
    public async Task<RolloutState> OrderAsync(string name, RolloutOrder order, CancellationToken cancellation)
    {
        var (sent, isTaken) = ((long?)null, false);
        var key = Key.From(name + RolloutNames.OrderSuffix);
        await HasRowsAsync(ReadOptions.Linearizable, cancellation).ConfigureAwait(false);
        var row = (order with { History = Client.Session?.Position.History.ToString() }).ToBytes();
        await foreach (var state in FollowAsync(name, cancellation).ConfigureAwait(false))
        {
            if (sent is null)
            {
                if (state is { Push: null, Phase: RolloutPhase.Baking or RolloutPhase.Held }
                    && RolloutDecisions.RefusalOf(name, state, order) is { } refusal)
                {
                    return state with { Refusal = refusal };
                }

                // The hub would refuse these while it copies. If another order waits, the hub takes it with a change of the state.
                if (state.IsSettled || state.Waiting is not null || order.Kind is not (OrderKind.Set or OrderKind.Next or OrderKind.Resume))
                {
                    var result = await Rows.PutAsync(key, row, new() { IfAbsent = true }, cancellation).ConfigureAwait(false);
                    sent = result.Status == CommitStatus.Committed ? result.Revision.Value : null;
                }
            }
            else if (state.Order == sent)
            {
                var isAnswered = (!isTaken && state.Refusal is not null) || (order.Kind == OrderKind.Push && state.Push is null);
                if (isAnswered || state.IsSettled)
                {
                    return state;
                }

                isTaken = true;
            }
            else if (state.Order > sent && !isTaken)
            {
                break;
            }
            else if (state.Order > sent && state.IsSettled)
            {
                var isDone = order.Kind switch
                {
                    OrderKind.Set => state.Plan?.Rings.SequenceEqual(order.Plan!.Rings) == true,
                    OrderKind.Off => state.Phase == RolloutPhase.Off,
                    _ => true,
                };
                return state with { Refusal = isDone ? null : $"Another order came between. Now: {RolloutWords.Describe(state)}." };
            }
        }

        throw new QuicksilverException(
            QuicksilverErrorCode.OutcomeUnknown, $"What became of the order is not known. See 'qs rollout status {name}'.", WriteOutcome.Unknown);
    }

    /// <summary>The state, and then each later one. It ends if the watch does, such as after a restore.</summary>
    public async IAsyncEnumerable<RolloutState> FollowAsync(string name, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var key = Key.From(name + RolloutNames.StateSuffix);
        var state = RolloutState.None;
        await foreach (var told in Rows.WatchAsync(new() { Prefix = key.Memory, WithInitialState = true }, cancellation).ConfigureAwait(false))
        {
            var changes = (told as WatchEvent.Loading)?.Changes ?? (told as WatchEvent.Changed)?.Changes ?? [];
            state = changes.OfType<Change.Put>().LastOrDefault() is { } put ? RolloutState.Read(put.Entry.Value.Span) ?? state : state;
            if (told is WatchEvent.Loaded or WatchEvent.Changed)
            {
                yield return state;
            }
        }
    }

    /// <summary>The keys with their present revisions in the keyspace of the writers, for <see cref="OrderKind.Push"/>.</summary>
    public async Task<IReadOnlyList<PushedKey>> ReadForPushAsync(string name, IReadOnlyList<Key> keys, CancellationToken cancellation)
    {
        var newest = ReadOptions.Linearizable with { WithLargeValues = false };
        var entries = await Client.Keyspace(RolloutNames.Next(name)).GetManyAsync(keys, newest, cancellation).ConfigureAwait(false);
        return [.. keys.Zip(entries, (key, entry) => new PushedKey(key.Span.ToArray(), entry?.Revision.Value ?? 0))];
    }

    /// <summary>True if writers have done what ends the hold of this state, which the hub notices within seconds.</summary>
    public async Task<bool> IsHoldEndingAsync(string name, RolloutState state, CancellationToken cancellation)
    {
        if (!state.IsHeldByGate)
        {
            return false;
        }

        var (rejected, stable, next) = (state.Rejected?.Keys ?? [], RolloutNames.Stable(name), RolloutNames.Next(name));
        var hashes = await HashAsync([stable, next], [.. rejected.Select(one => Key.From(one.Key))], cancellation).ConfigureAwait(false);
        return Rewrites.EndHold(state, [.. rejected.Select((one, i) => one.Compare(hashes[0][i], hashes[1][i]))])
            || (state.Rejected is not { IsWhole: true }
                && !await CompareAsync(stable, next, state.Finished, cancellation).AnyAsync(cancellation).ConfigureAwait(false));
    }
}
