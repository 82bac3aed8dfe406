using System.Security.Cryptography;
using System.Text;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>The plan of <c>qs undo</c> to the revision before a change, limited to the keys that this change wrote.</summary>
/// <param name="Contested">The keys that another write has changed since the change began, with that write if it is known.</param>
internal sealed record ChangeUndo(UndoPlan Plan, Dictionary<Key, AuditEntry?> Contested)
{
    /// <param name="change">The entries to undo, the newest first.</param>
    /// <param name="all">All entries since the first of them.</param>
    /// <param name="overwrites">Whether the plan includes the contested keys.</param>
    public static async Task<ChangeUndo> PlanAsync(
        KeyspaceHistory history, KeyspaceSummary keyspace, List<AuditEntry> change, List<AuditEntry> all, bool overwrites,
        CancellationToken cancellation)
    {
        var revisions = change.Select(entry => entry.Revision).ToHashSet();
        var before = new Revision(change[^1].Revision.Value - 1);
        var own = new KeyWrites().Add(change);
        var others = new KeyWrites().Add(all.Where(entry => entry.Revision > before && !revisions.Contains(entry.Revision)));
        var plans = new List<UndoPlan>();
        foreach (var prefix in PrefixesOf(own, keyspace))
        {
            plans.Add(await history.PlanUndoAsync(prefix, before, cancellation).ConfigureAwait(false));
        }

        bool IsOwn(Key key) => own.Find(key) is not null;
        var steps = plans.SelectMany(plan => plan.Steps).Where(step => IsOwn(step.Key)).OrderBy(step => step.Key).ToList();

        // The plan is newer than the audit. The audit also has the writes between two batches, which a later batch has replaced.
        var contested = steps.Where(step => !revisions.Contains(step.ChangedAt) || others.Find(step.Key) is not null)
            .ToDictionary(step => step.Key, step => others.Find(step.Key));
        var limited = new UndoPlan(
            before, change[0].Revision, steps.FindAll(step => overwrites || !contested.ContainsKey(step.Key)),
            [.. plans.SelectMany(plan => plan.Lost).Where(IsOwn)], [.. plans.SelectMany(plan => plan.LostPrefixes).Where(IsOwn)],
            plans.Select(plan => plan.RetainedFrom).FirstOrDefault());
        return new(limited, contested);
    }

    /// <summary>Equal for plans that write the same versions over the same versions.</summary>
    /// <param name="history">Of the cluster. A restored hub assigns the same revisions again.</param>
    public string Digest(string history)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(Encoding.UTF8.GetBytes(history));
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
