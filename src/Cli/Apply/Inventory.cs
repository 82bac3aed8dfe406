using System.IO.Hashing;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Apply;

/// <summary>
/// What an owner has last applied below a prefix. It outlasts the keys and their marks, so it shows what a deletion, a put or a discard
/// has hidden. Invariant: it only makes drift, and is never the reason for a write.
/// </summary>
internal sealed class Inventory
{
    private readonly Dictionary<ulong, AppliedKey> _items = [];
    private readonly HashSet<string> _inputs = [];

    public Inventory(IEnumerable<KeyValuePair<ulong, AppliedKey>> items)
    {
        foreach (var (key, applied) in items)
        {
            _items[key] = applied;
            _inputs.Add(applied.Input);
        }
    }

    public bool IsEmpty => _items.Count == 0;

    public static ulong HashOf(Key key) => XxHash3.HashToUInt64(key.Span);

    public bool Has(Key key) => !IsEmpty && _items.ContainsKey(HashOf(key));

    /// <summary>Null also if the mark shows that the key has moved to the inventory of another owner or prefix.</summary>
    public AppliedKey? Find(Key key, ApplyMark? mark, string owner) => _items.TryGetValue(HashOf(key), out var applied)
        && (mark is not { } found || (found.Owner == owner && InputName.HaveOnePrefix(found.Input ?? applied.Input, applied.Input)))
            ? applied
            : null;

    /// <summary>True if a key has been set back to a state with a valid mark, as a discard does.</summary>
    /// <param name="isInFiles">If not, the key may be one whose removal has been forgotten.</param>
    public bool Contradicts(Key key, ApplyMark mark, bool isInFiles) => Find(key, mark, mark.Owner) is { } applied
        ? applied.Value != AppliedKey.ValueOf(mark.Hash)
        : !isInFiles && mark.Input is { } input && _inputs.Contains(input);

    /// <summary>What differs once the plan is applied, by the hashes of the keys. Null stands for a key that has moved.</summary>
    public Dictionary<ulong, AppliedKey?> ChangesBy(ApplyPlan plan, DesiredKeys desired, StoredKeys stored)
    {
        var (changes, seen, claim) = (new Dictionary<ulong, AppliedKey?>(), new HashSet<ulong>(), plan.Claim);
        var steps = plan.Steps.ToDictionary(step => step.Key);
        foreach (var key in desired.Values.Keys.Union(stored.Entries.Keys))
        {
            var mark = stored.Entries.TryGetValue(key, out var entry) ? ApplyMark.Read(entry.Metadata.Span) : null;
            var before = Find(key, mark, claim.Owner);
            var step = steps.GetValueOrDefault(key);
            var after = step switch
            {
                { IsWrite: true, Value: var value } => new(value is null ? 0 : AppliedKey.ValueOf(ApplyMark.HashOf(value)), claim.Input),

                // Drift that is kept stays drift, and the key stays with its owner.
                { Action: ApplyAction.Drift } when before is not null || mark is null => before,
                { Action: ApplyAction.Drift, Value: null } => new(0, claim.Input),
                { Action: ApplyAction.Drift } or null when desired.Values.ContainsKey(key) =>
                    new(AppliedKey.ValueOf(mark!.Value.Hash), claim.Input),

                // The files have given up a key that another input has too.
                null when before is { Input: var own } && claim.Has(own) && mark is { Input: { } input } && !claim.Has(input) =>
                    new(AppliedKey.ValueOf(mark.Value.Hash), input),
                _ => before,
            };

            // This input agrees with what a person has made of another input's value. For that input it stays drift.
            if (step is null or { Action: ApplyAction.Mark } && before is { IsRemoved: false } other && !claim.Has(other.Input)
                && after?.Value != other.Value)
            {
                after = other;
            }

            var hash = HashOf(key);
            seen.Add(hash);
            if (after != (_items.TryGetValue(hash, out var listed) ? listed : null))
            {
                changes[hash] = after;
            }
        }

        // The files agree with these deletions.
        foreach (var (hash, applied) in _items.Where(item => !item.Value.IsRemoved && claim.Has(item.Value.Input) && !seen.Contains(item.Key)))
        {
            changes[hash] = applied with { Value = 0 };
        }

        return changes;
    }
}
