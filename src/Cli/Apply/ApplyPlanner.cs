using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Apply;

/// <summary>Decides for each key from its file, its stored value, its mark and the inventory. Reads and writes nothing.</summary>
internal static class ApplyPlanner
{
    private const int IdBytes = 8;

    public static ApplyPlan Plan(DesiredKeys desired, StoredKeys stored, InputClaim claim, bool overwritesDrift)
    {
        var steps = new List<ApplyStep>();
        var unchanged = 0;
        foreach (var (key, value) in desired.Values)
        {
            if (Decide(key, value, desired, stored, claim) is { } step)
            {
                steps.Add(step with { IsRenamed = desired.Renamed.Contains(key) });
            }
            else
            {
                unchanged++;
            }
        }

        var lacking = stored.Entries.Keys.Where(key => !desired.Values.ContainsKey(key) && !claim.Kept.Contains(key));
        steps.AddRange(lacking.Select(key => Decide(key, null, desired, stored, claim)).OfType<ApplyStep>());
        steps.Sort((one, other) => one.Key.CompareTo(other.Key));
        if (overwritesDrift)
        {
            steps = steps.ConvertAll(step => step.Action == ApplyAction.Drift ? step with { Action = WriteOf(step.Value, step.Stored) } : step);
        }

        return new(IdOf(stored.At, claim.Owner, steps), stored.At, claim, steps, unchanged);
    }

    /// <summary>Null if there is nothing to do.</summary>
    private static ApplyStep? Decide(Key key, byte[]? value, DesiredKeys desired, StoredKeys stored, InputClaim claim)
    {
        if (!stored.Entries.TryGetValue(key, out var entry))
        {
            return stored.Inventory.Find(key, null, claim.Owner) is { IsRemoved: false }
                ? new(ApplyAction.Drift, key, value, null, "was deleted by other means, or its creation was discarded")
                : new(ApplyAction.Create, key, value, null);
        }

        ApplyStep Step(ApplyAction action, string? reason = null) => new(action, key, value, entry, reason);
        var mark = ApplyMark.Read(entry.Metadata.Span);
        if (value is null && (mark is null ? !stored.Inventory.Has(key) : mark.Value.Owner != claim.Owner))
        {
            return null;
        }

        // Also if the values are equal: otherwise two owners would take the key from each other with every run.
        if (mark is { Owner: var other } && other != claim.Owner)
        {
            return Step(ApplyAction.Conflict, $"belongs to owner '{other}'");
        }

        // A write would remove these two in silence.
        if (entry.ExpiresAt is not null)
        {
            return Step(ApplyAction.Drift, "was given an expiry");
        }

        if (mark is null && !entry.Metadata.IsEmpty)
        {
            return Step(ApplyAction.Drift, "has metadata of another writer");
        }

        // A key that has moved to this input needs its mark, or the other input would delete it.
        var origin = !claim.TakesAll && mark?.Input is { } input && input != claim.Input
            ? $"was applied from '{InputName.PathOf(input)}'"
            : null;
        if (value is not null && FindEqual(desired.Kind, key, entry, value) is { } equal)
        {
            var isMarked = mark is { } known && known.Hash == ApplyMark.HashOf(equal) && known.IsRenamed == desired.Renamed.Contains(key);
            return isMarked && origin is null ? null : Step(ApplyAction.Mark, origin) with { Value = equal };
        }

        if (mark is not { Hash: var applied })
        {
            return Step(ApplyAction.Drift, "was written by other means");
        }

        return applied != stored.HashOf(key) ? Step(ApplyAction.Drift, "was changed after it was applied")
            : stored.Inventory.Contradicts(key, mark.Value, value is not null)
                ? Step(ApplyAction.Drift, "was set back to an earlier value, by a discard or by other means")
            : Step(WriteOf(value, entry), origin);
    }

    /// <summary>The stored bytes if they mean what the file does. They stay, so that readers and rollouts see no change.</summary>
    private static byte[]? FindEqual(InputKind kind, Key key, Entry entry, byte[] value) => entry.HasValue(value) ? value
        : !entry.IsLeftOut && kind.MeansTheSame(key, entry.Value.Span, value) ? entry.Value.ToArray()
        : null;

    private static ApplyAction WriteOf(byte[]? value, Entry? stored) =>
        value is null ? ApplyAction.Delete : stored is null ? ApplyAction.Create : ApplyAction.Update;

    /// <summary>Without the revision that was read and the note: writes to other keys, and a merge commit, leave a plan valid.</summary>
    private static string IdOf(WatchCursor at, string owner, List<ApplyStep> steps)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(Encoding.UTF8.GetBytes($"{at.Cluster} {at.Position.History} {at.Keyspace} {owner}\n"));
        Span<byte> head = stackalloc byte[16];
        foreach (var step in steps.Where(step => step.IsWrite))
        {
            BinaryPrimitives.WriteInt64LittleEndian(head, step.Revision.Value);
            BinaryPrimitives.WriteInt32LittleEndian(head[8..], step.Key.Span.Length);
            BinaryPrimitives.WriteInt32LittleEndian(head[12..], step.Value?.Length ?? -1);
            hash.AppendData(head);
            hash.AppendData(step.Key.Span);
            hash.AppendData(step.Value ?? []);
        }

        return Convert.ToHexStringLower(hash.GetHashAndReset(), 0, IdBytes);
    }
}
