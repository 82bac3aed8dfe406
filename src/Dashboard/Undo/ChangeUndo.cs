using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>
/// Sets the keys that one change wrote back to what they were before it, with the planner of <c>qs undo</c>. In a staged keyspace that
/// is what writers had written. What the stable copy served then would also drop the earlier writes that were still on their way.
/// </summary>
/// <param name="Contested">The keys that another write has changed or pushed since the change began, with its author if that is known.</param>
internal sealed record ChangeUndo(UndoPlan Plan, Dictionary<Key, string?> Contested)
{
    /// <summary>The preview lists every key.</summary>
    private const int MaxKeys = 250_000;

    private const int ReadsAtOnce = 10;

    /// <inheritdoc cref="UnservedValues"/>
    public List<Key> Unserved { get; private init; } = [];

    /// <inheritdoc cref="UndoEffects.Warnings"/>
    public List<string> Warnings { get; private init; } = [];

    /// <summary>False if the caller's rights may hide a kill switch from <see cref="Contested"/>.</summary>
    public bool SeesPushes { get; private init; }

    /// <param name="change">The entries to undo, the newest first.</param>
    /// <param name="all">All entries since the first of them.</param>
    /// <param name="overwrites">Whether the plan includes the contested keys.</param>
    public static async Task<ChangeUndo> PlanAsync(
        LoggedClient client, KeyspaceSummary keyspace, List<AuditEntry> change, List<AuditEntry> all, bool overwrites,
        DateTimeOffset now, CancellationToken cancellation)
    {
        var history = client.HistoryOf(keyspace.Source);
        var staged = await history.FindStagedAsync(cancellation).ConfigureAwait(false);
        change = staged is null ? change : await WithoutFirstCopiesAsync(staged, change, cancellation).ConfigureAwait(false);
        var revisions = change.Select(entry => entry.Revision).ToHashSet();
        var before = new Revision(change[^1].Revision.Value - 1);
        var own = new KeyWrites().Add(change);
        var others = new KeyWrites().Add(all.Where(entry => entry.Revision > before && !revisions.Contains(entry.Revision)));
        var named = own.Names.ToHashSet();
        if (named.Count > MaxKeys)
        {
            throw new BadRequestException(
                $"This change has more than {MaxKeys} keys, which is too many to list. Import the earlier file again, or run "
                + $"'qs undo {keyspace.Source} --prefix PREFIX --to {before}' for one prefix after the other.", StatusCodes.Status409Conflict);
        }

        var plans = new List<UndoPlan>();
        foreach (var prefix in PrefixesOf(own, keyspace))
        {
            var planner = new UndoPlanner(history, prefix, before) { Includes = IsOwn, MaxKeys = MaxKeys };
            plans.Add(await planner.RunAsync(cancellation).ConfigureAwait(false));
        }

        bool IsOwn(Key key) => own.Find(key) is not null;

        // A key that was created after the deletion of its prefix is not part of that deletion.
        var steps = plans.SelectMany(plan => plan.Steps).Where(step => step.Version is not null || named.Contains(step.Key))
            .OrderBy(step => step.Key).ToList();
        var later = steps.Where(step => !revisions.Contains(step.ChangedAt));
        var restored = await FindRestoredAsync(history, later, cancellation).ConfigureAwait(false);
        steps.RemoveAll(step => restored.Contains(step.Key));

        // The plan is newer than the audit. The audit also has the writes between two batches, which a later batch has replaced.
        var contested = steps.Where(step => !revisions.Contains(step.ChangedAt) || others.Find(step.Key) is not null)
            .ToDictionary(step => step.Key, step => others.Find(step.Key)?.Principal);

        // The push of a change of one key belongs to that change, and its preview hides nothing.
        var pushed = staged is null || (named.Count == 1 && steps.Count <= 1)
            ? []
            : await LaterPushes.FindAsync(client, keyspace.Name, before, cancellation).ConfigureAwait(false);
        foreach (var step in steps.Where(step => pushed?.ContainsKey(step.Key) == true))
        {
            contested.TryAdd(step.Key, pushed![step.Key]);
        }

        steps.RemoveAll(step => !overwrites && contested.ContainsKey(step.Key));
        var effects = await UndoEffects.ReadAsync(client, keyspace.Source, steps, now, cancellation).ConfigureAwait(false);
        var limited = new UndoPlan(
            before, change[0].Revision, effects.Steps,
            [.. plans.SelectMany(plan => plan.Lost)], [.. plans.SelectMany(plan => plan.LostPrefixes).Where(IsOwn)],
            plans.Select(plan => plan.RetainedFrom).FirstOrDefault());
        return new(limited, contested)
        {
            Warnings = effects.Warnings,
            SeesPushes = pushed is not null,
            Unserved = staged is null ? [] : await new UnservedValues(client, staged, cancellation).FindAsync(limited).ConfigureAwait(false),
        };
    }

    /// <summary>Staging copies all keys to the writers' keyspace. An undo of these writes would delete the keys.</summary>
    private static async Task<List<AuditEntry>> WithoutFirstCopiesAsync(
        StagedPast staged, List<AuditEntry> change, CancellationToken cancellation)
    {
        for (var count = change.Count; count > 0; count--)
        {
            if (!await staged.WasFillingAsync(change[count - 1].Revision, cancellation).ConfigureAwait(false))
            {
                return change[..count];
            }
        }

        throw new BadRequestException(
            $"The hub copied these keys when '{staged.Name}' was staged. That changed no value, so there is nothing to undo.",
            StatusCodes.Status409Conflict);
    }

    /// <summary>The keys that an earlier undo has already restored. A transaction is read only as long as it looks like an undo.</summary>
    private static async Task<HashSet<Key>> FindRestoredAsync(
        KeyspaceHistory history, IEnumerable<UndoStep> steps, CancellationToken cancellation)
    {
        HashSet<Key> restored = [];
        foreach (var transaction in steps.Where(step => step is { IsThere: true, Version: not null }).GroupBy(step => step.ChangedAt))
        {
            foreach (var part in transaction.Chunk(ReadsAtOnce))
            {
                var areRestored = await Task.WhenAll(part.Select(IsRestoredAsync)).ConfigureAwait(false);
                restored.UnionWith(part.Where((_, i) => areRestored[i]).Select(step => step.Key));
                if (!areRestored.Contains(true))
                {
                    break;
                }
            }
        }

        return restored;

        async Task<bool> IsRestoredAsync(UndoStep step)
        {
            var target = await history.ReadTargetAsync(step, null, cancellation).ConfigureAwait(false);
            var present = await history.ReadTargetAsync(step with { Version = step.ChangedAt }, null, cancellation).ConfigureAwait(false);
            return RolloutClient.HashOf(target) == RolloutClient.HashOf(present)
                && target!.ExpiresAt.HasValue == present!.ExpiresAt.HasValue;
        }
    }

    /// <summary>Equal for plans that write the same versions over the same versions, with the same warnings.</summary>
    /// <param name="history">Of the cluster. A restored hub assigns the same revisions again.</param>
    public string Digest(string history)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(Encoding.UTF8.GetBytes(string.Join('\n', Warnings.Prepend(history))));
        foreach (var step in Plan.Steps)
        {
            hash.AppendData(Encoding.UTF8.GetBytes($"{step.ChangedAt} {step.IsThere} {step.Version} {step.Key.Span.Length} "));
            hash.AppendData(step.Key.Span);
        }

        return Convert.ToHexString(hash.GetHashAndReset());
    }

    /// <summary>For each prefix that the caller may edit, the longest prefix that covers the written keys below it.</summary>
    private static IEnumerable<ReadOnlyMemory<byte>> PrefixesOf(KeyWrites writes, KeyspaceSummary keyspace)
    {
        foreach (var editable in UndoRights.EditablePrefixes(keyspace))
        {
            var names = writes.Names.Select(name => editable.Span.StartsWith(name.Span) ? editable : name.Memory)
                .Where(name => name.Span.StartsWith(editable.Span)).ToList();
            if (names.Count > 0)
            {
                yield return names.Aggregate((common, name) => common[..common.Span.CommonPrefixLength(name.Span)]);
            }
        }
    }
}
