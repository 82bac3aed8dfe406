using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// Judges transactions by the guards of their keyspace, both as the batch sees them. Its work is bounded for the whole entry, by counts that are the same
/// on every member. A keyspace without guards costs neither a read nor an allocation.
/// </summary>
internal sealed partial class GuardJudge(ApplyBatch batch, AccessJudge access, RolloutJudge rollouts)
{
    private int _left;

    // The guard that is judged by now: the one that says so where the work is spent.
    private GuardKind _current;

    public StagedPolicy<GuardPolicy> Policies { get; } = new(batch);

    /// <summary>A new entry begins.</summary>
    public void Begin() => _left = Limits.MaxGuardWork;

    /// <summary>Whether a transaction of the keyspace is compared with rows, or may change that for those behind it.</summary>
    public bool LooksAtRows(KeyspaceState keyspace) => Find(keyspace)?.LooksAtRows == true || Policies.IsOf(keyspace.Id);

    /// <summary>The writers of a staged keyspace have its guards, unless their keyspace has its own.</summary>
    private GuardRule? Find(KeyspaceState keyspace) => Find(keyspace.Name.Value)
        ?? (rollouts.Current.Find(keyspace.Name.Value) is { } staged && staged.Next == keyspace.Name.Value ? Find(staged.Name) : null);

    private GuardRule? Find(string keyspace) => batch.FeatureLevel < FeatureLevels.Guards ? null : Policies.Current.Of(keyspace, batch.FeatureLevel);

    /// <summary>Why the guards must not be changed so, or null.</summary>
    public string? ProblemOf(in CommandView command, KeyspaceState keyspace, ReadOnlySpan<byte> principal, LogTime now) =>
        batch.FeatureLevel >= FeatureLevels.Guards && keyspace.Name == GuardPolicy.Keyspace
            ? Policies.Current.ProblemOf(command.MutationBytes, access.Find(principal, now), batch.FeatureLevel, rollouts.Current)
            : null;

    /// <summary>Null where a transaction may do what it asks for; else its outcome.</summary>
    /// <param name="overridden">The guards that speak against it and that its writer overrides.</param>
    public CommitOutcome? Judge(in CommandView command, KeyspaceState keyspace, ReadOnlySpan<byte> principal, LogTime now, out GuardKind overridden)
    {
        overridden = GuardKind.None;
        if (Find(keyspace) is not { } rule)
        {
            return null;
        }

        var isAlone = _left == Limits.MaxGuardWork;
        var insists = (command.Options & CommandOptions.OverrideGuard) != 0;
        var breach = FindBreach(rule, command, Author.IsPrincipal(principal), insists, ref overridden);
        return _left < 0 && !isAlone
            ? CommitOutcome.Overloaded(EntryApplier.RetryAfter)
            : Decide(breach, command, keyspace, principal, now, ref overridden);
    }

    /// <summary>Null if there is no breach, or the writer overrides it and may do so. Work that is spent counts as a breach.</summary>
    private CommitOutcome? Decide(
        GuardBreach? breach, in CommandView command, KeyspaceState keyspace, ReadOnlySpan<byte> principal, LogTime now,
        ref GuardKind overridden)
    {
        if (_left < 0)
        {
            breach = new(_current, "to judge it takes too much work: change fewer keys at once");
        }

        if (breach is not { } found)
        {
            return null;
        }

        overridden |= found.Kind;
        var refusal = $"The guard '{GuardRule.WordOf(found.Kind)}' of keyspace '{keyspace.Name}' refuses this: {found.Text}";
        var reasons = (found.Kind == GuardKind.Deletes ? ErrorReasons.DeletesGuard : ErrorReasons.None)
            | (_left < 0 ? ErrorReasons.TooMuchWork : ErrorReasons.None);
        if ((command.Options & CommandOptions.OverrideGuard) == 0)
        {
            const string Advice = "If it is meant, repeat it with --override-guard (HTTP: overrideGuard=true, .NET: OverrideGuard = true)";
            return CommitOutcome.Guarded($"{refusal}. {Advice}") with { Reasons = reasons | ErrorReasons.Overridable };
        }

        if (access.Find(principal, now)?.MayManage(rollouts.Current.RightsOf(keyspace.Name.Value)) != false)
        {
            return null;
        }

        var denial = RefusedOverride.Tell(refusal, PrincipalSet.Shown(Encoding.ASCII.GetString(principal)), keyspace.Name);
        return CommitOutcome.Guarded(denial) with { Reasons = reasons | ErrorReasons.OverrideDenied };
    }

    /// <summary>Null where a keyspace may be deleted; else the outcome.</summary>
    public CommitOutcome? JudgeDrop(KeyspaceState keyspace)
    {
        // One key may always go, more of them are all that there are.
        if (Find(keyspace) is not { } rule || (rule.DeletedPercent is null ? rule.Deletes : 1) is not { } most)
        {
            return null;
        }

        var isAlone = _left == Limits.MaxGuardWork;
        var count = CountKeys(keyspace.Id, default, most);
        return _left < 0 && !isAlone ? CommitOutcome.Overloaded(EntryApplier.RetryAfter)
            : _left >= 0 && count <= most ? null
            : CommitOutcome.Guarded($"The guard '{GuardRule.WordOf(GuardKind.Deletes)}' refuses to delete keyspace '{keyspace.Name}' with its keys. If it is meant, remove its guards first: qs guard remove {keyspace.Name}");
    }

    /// <summary>The first guard that speaks against a transaction; for one that insists all that do, the last of them as the result.</summary>
    private GuardBreach? FindBreach(GuardRule rule, in CommandView command, bool isPrincipal, bool insists, ref GuardKind overridden)
    {
        GuardBreach? breach = null;
        var deletes = 0;
        var reader = new ByteReader(command.MutationBytes);
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0 && _left >= 0; left--)
        {
            var mutation = MutationFormat.Read(ref reader);
            if (ValueKeys.Include(mutation.Key))
            {
                // Nothing that anybody sees. The value is judged when a key refers to it.
                continue;
            }

            if (!mutation.IsPut)
            {
                deletes++;
                continue;
            }

            if (JudgePut(rule, command, mutation, isPrincipal) is { } found)
            {
                breach = OfKey(mutation.Key, found);
                if (!insists)
                {
                    return breach;
                }

                overridden |= found.Kind;
            }
        }

        return (command.IsBulkPart ? null : JudgeDeletes(rule, command, deletes)) ?? breach;
    }

    private static GuardBreach OfKey(ReadOnlySpan<byte> key, GuardBreach breach) =>
        breach with { Text = $"the value of '{Names.Shown(Key.From(key).ToString())}' {breach.Text}" };

    private GuardBreach? JudgePut(GuardRule rule, in CommandView command, in MutationView put, bool isPrincipal)
    {
        _current = GuardKind.Schema;
        var breach = put.Kind == MutationKind.PutReference ? rule.JudgeLarge() : rule.Judge(put.Value, ref _left);
        if (breach is not null || _left < 0 || command.IsBulkPart)
        {
            return breach;
        }

        _current = GuardKind.SizeChange;
        return JudgeSize(rule, command.Keyspace, put, isPrincipal);
    }

    private GuardBreach? JudgeSize(GuardRule rule, KeyspaceId keyspace, in MutationView put, bool isPrincipal) =>
        rule.SizeChange is not { } times || Look(keyspace, put.Key) is not (>= 0 and var before) || !rule.IsTooMuch(before, put.ValueBytes) ? null

            // How long it was is for those who may read it.
            : new(GuardKind.SizeChange, isPrincipal ? $"is more than {times} times larger or smaller than before" : $"has {put.ValueBytes} bytes, and had {before}: more than {times} times as many or as few");

    /// <param name="mutations">Of those that delete; more keys only go where there is a prefix among them.</param>
    private GuardBreach? JudgeDeletes(GuardRule rule, in CommandView command, int mutations)
    {
        if (_left < 0 || (rule.Deletes ?? rule.DeletedPercent) is null || (!command.DeletesPrefixes && mutations <= (rule.DeletedPercent is null ? rule.Deletes ?? int.MaxValue : 1)))
        {
            return null;
        }

        _current = GuardKind.Deletes;
        return JudgeDeleted(rule, command.Keyspace, CountDeleted(command));
    }

    /// <param name="count">The keys that exist and are deleted.</param>
    private GuardBreach? JudgeDeleted(GuardRule rule, KeyspaceId keyspace, int count)
    {
        _current = GuardKind.Deletes;
        if (count > rule.Deletes)
        {
            return new(GuardKind.Deletes, $"{count} keys would be deleted at once, more than {rule.Deletes}");
        }

        if (rule.DeletedPercent is not { } percent || count < 2)
        {
            return null;
        }

        // No further than it takes to know.
        var enough = Math.Min((((long)count * 100) + percent - 1) / percent, GuardRule.MaxCountedKeys);
        return rule.IsTooLargeShare(count, CountKeys(keyspace, default, (int)enough))
            ? new(GuardKind.Deletes, $"{count} keys would be deleted at once, more than {percent}%")
            : null;
    }

    /// <summary>Keys that are there before the transaction and not behind it.</summary>
    private int CountDeleted(in CommandView command)
    {
        var count = 0;
        var reader = new ByteReader(command.MutationBytes);
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0 && _left >= 0; left--)
        {
            var mutation = MutationFormat.Read(ref reader);
            if (mutation.Kind == MutationKind.DeletePrefix)
            {
                count += CountKeys(command.Keyspace, mutation.Key, Limits.MaxPrefixRows);
            }
            else if (!ValueKeys.Include(mutation.Key) && mutation.IsPut == IsBelowDeleted(command, mutation.Key) && Look(command.Keyspace, mutation.Key) >= 0)
            {
                // Deleted by itself, or put again after it went with a prefix.
                count += mutation.IsPut ? -1 : 1;
            }
        }

        return count;
    }

    private static bool IsBelowDeleted(in CommandView command, ReadOnlySpan<byte> key)
    {
        var reader = new ByteReader(command.MutationBytes);
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            var mutation = MutationFormat.Read(ref reader);
            if (mutation.Kind != MutationKind.DeletePrefix)
            {
                // They come first.
                return false;
            }

            if (key.StartsWith(mutation.Key))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Bytes of the value of a key; -1 where it does not exist.</summary>
    private int Look(KeyspaceId keyspace, ReadOnlySpan<byte> key)
    {
        var bytes = batch.ValueBytes(keyspace, key, out var readBytes);
        _left -= Limits.GuardRowCost * ApplyBatch.WeightOf(readBytes);
        return bytes;
    }

    private int CountKeys(KeyspaceId keyspace, ReadOnlySpan<byte> prefix, int most)
    {
        var looks = Math.Max(_left, 0) / Limits.GuardRowCost;
        var count = batch.CountKeys(keyspace, prefix, most, ref looks);
        _left = looks < 0 ? -1 : looks * Limits.GuardRowCost;
        return count;
    }
}
