using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Finds out whether a revision is a write to the writers' keyspace, and whether a table's copy has it. The content of the keys decides
/// first, because the state of a rollout does not say what was pushed. For one check at a time.
/// </summary>
/// <param name="implied">As in <see cref="KeyspaceStaging.Implied"/>; null for an ordinary revision.</param>
internal sealed class StagedWrite(LogPosition position, byte[]? implied)
{
    /// <summary>Null before they are read, and when the callers no longer need them.</summary>
    private List<StagedKey>? _keys;

    /// <summary>Whether the copy lacked a key, with the version of the table that this was found for.</summary>
    private (long Version, bool IsAny) _missing;

    public LogPosition Position => position;

    public byte[]? Implied => implied;

    public StagedCheck? Last { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    private long Number => position.Revision.Value;

    public static QuicksilverException Restored() => new(
        QuicksilverErrorCode.ForeignPosition,
        "The hub was restored or replaced while a table waited for a revision, so that write may be lost. "
        + "Read its keys, and write them again if necessary.");

    public async Task<StagedVerdict> JudgeAsync(StagedReads reads, long version)
    {
        _keys ??= await reads.ReadKeysAsync(position, implied).ConfigureAwait(false);
        if (_keys is [] && implied is null)
        {
            return new(Arrival.Final, reads.Position.Revision);
        }

        // The state is read first: what it says that the copy has, the later reads must find.
        var state = await reads.ReadStateAsync().ConfigureAwait(false);
        if (_keys is null)
        {
            return JudgeUnread(reads, state);
        }

        var hasPassed = state is not null && await HasPassedAsync(reads, state).ConfigureAwait(false);
        if (_missing.Version != version || hasPassed || state?.Phase == RolloutPhase.Discarding || IsDiscarded(state))
        {
            _missing = (version, await reads.LacksAnyAsync(_keys).ConfigureAwait(false));
        }

        var verdict = await DecideAsync(reads, state, hasPassed).ConfigureAwait(false);
        if (!reads.IsOfTable)
        {
            _missing = default;
            return default;
        }

        _keys = verdict.Arrival is Arrival.Final or Arrival.Present ? null : _keys;
        return verdict;
    }

    /// <summary>The writers' keyspace was not found: staging begins or has ended, or the caller may not read it.</summary>
    private StagedVerdict JudgeUnread(StagedReads reads, RolloutState? state)
    {
        if (state is not null && (state.ServedRings == 0 || (state.Finished >= Number && !IsDiscarded(state))))
        {
            return new(Arrival.Final, reads.Position.Revision);
        }

        throw new QuicksilverException(
            QuicksilverErrorCode.AccessDenied,
            $"Its credentials may not read that keyspace. Run 'qs rollout set {reads.Staged}' again, so that the copies inherit rights.");
    }

    private async Task<StagedVerdict> DecideAsync(StagedReads reads, RolloutState? state, bool hasPassed)
    {
        // A discard also removes the differences from which implied keys are known.
        if (!_missing.IsAny)
        {
            return implied is not null && _keys is [] && IsDiscarded(state) ? Dropped(reads) : Arrived(reads, state);
        }

        if (state is null)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.InvalidRequest, $"This client cannot read the rollout of '{reads.Staged}'. Upgrade its package.");
        }

        if (IsDiscarded(state) || (state.Phase == RolloutPhase.Discarding && !hasPassed))
        {
            return Dropped(reads);
        }

        if (hasPassed)
        {
            // A later write has replaced this one, unless a key has never changed: the state names only the last discard.
            var inStable = IsFinished(state) && state.ServedRings > 0;
            var isLost = implied is null && await reads.HasLostAnyAsync(_keys!, position.Revision, inStable).ConfigureAwait(false);
            return isLost ? Dropped(reads) : Arrived(reads, state);
        }

        var status = $"See 'qs rollout status {reads.Staged}'.";
        return state switch
        {
            { Reason: not null } => Refuse(Arrival.Held, reads, $"a change was taken back or stopped, so the keyspace is held. {status}"),
            { Plan.IsFrozen: true, IsSettled: true } => Refuse(Arrival.Held, reads, $"the keyspace is frozen. {status}"),
            _ => default,
        };
    }

    /// <summary>True if the copy has got the writers' keyspace as it was at this revision or a later one.</summary>
    private async Task<bool> HasPassedAsync(StagedReads reads, RolloutState state)
    {
        var isRunning = state.Source >= Number && state.Phase is RolloutPhase.Copying or RolloutPhase.Baking or RolloutPhase.Finishing;
        return IsFinished(state)
            || (isRunning && await reads.IsAmongRingsAsync(state.Steps.Count(step => step.Revision > 0)).ConfigureAwait(false));
    }

    private bool IsFinished(RolloutState? state) =>
        state?.Finished >= Number || state?.Phase is RolloutPhase.Off or RolloutPhase.Removing;

    private bool IsDiscarded(RolloutState? state) => state?.Discarded is var (start, end) && start <= Number && Number < end;

    private StagedVerdict Arrived(StagedReads reads, RolloutState? state) =>
        new(IsFinished(state) && state!.Ring == 0 ? Arrival.Final : Arrival.Present, reads.Position.Revision);

    private StagedVerdict Dropped(StagedReads reads) => Refuse(
        Arrival.Failed, reads,
        "all or part of it was discarded, or reverted or replaced by its writers. Read its keys, and write again what is still wanted.");

    private StagedVerdict Refuse(Arrival arrival, StagedReads reads, string why) => new(
        arrival, Problem: new(QuicksilverErrorCode.NotRolledOut, $"The table does not get revision {Number} of '{reads.Next}': {why}"));
}
