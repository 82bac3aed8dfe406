using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>The keys in which the first ring differs from the stable copy, and what writers have done to them since.</summary>
internal sealed class RunningChange
{
    public const int MaxKeys = 100_000;

    private const int MaxRejectedKeys = 1_000, MaxRejectedBytes = 64 * 1024;

    /// <summary>Between two comparisons while writers are busy, unless the rollout is about to advance.</summary>
    private const long CompareMilliseconds = 1_000;

    private readonly string _name;
    private readonly List<Key> _keys;
    private readonly Dictionary<string, bool> _prefixes = [];
    private (long Sequence, long Order, long At) _compared;
    private int? _digest;

    /// <summary>The values that still baked after an order. Null for a large change.</summary>
    private (long Order, List<(Key Key, ulong Hash)>? Values) _baking;

    public RunningChange(string name, RolloutFacts facts)
    {
        (_name, First, _compared) = (name, facts.State.Steps[0], (facts.State.NextSequence, facts.State.Order, 0));
        _keys = [.. facts.Copies.Compare(RolloutNames.Ring(name, 1), name, MaxKeys)];
        GoesBack = facts.State.Replaced is not null && ChangeDigests.IsUndo(facts, DigestOf(facts.Copies));
    }

    public RingStep First { get; }

    /// <summary>True if it undoes recent rollouts as a whole, as an undo or a revert does.</summary>
    public bool GoesBack { get; }

    /// <summary>Of the keys that writers have changed again, as of the last <see cref="IsCorrected"/>.</summary>
    public List<Rewrite> Rewritten { get; private set; } = [];

    /// <summary>True if writers have left nothing of the change as it was.</summary>
    public bool IsAllRewritten { get; private set; }

    public bool IsUndone => IsAllRewritten && Rewritten.TrueForAll(rewrite => rewrite.IsUndone);

    /// <param name="prefixes">None stands for all keys.</param>
    public bool HasKeyWith(string[] prefixes) => prefixes.Length == 0 || _keys.Count == MaxKeys || Array.Exists(prefixes, HasKeyWith);

    public int DigestOf(IStagedCopies copies) => _digest ??= ChangeDigests.Of(copies, RolloutNames.Ring(_name, 1), _keys);

    /// <summary>
    /// To be called before the stable copy gets the change. The values that an undo or a repair replaces are withdrawn, so their
    /// return is judged as a new change. A new page looks like a repair to the callers that came too early, so its keys may still go.
    /// </summary>
    public IReadOnlyList<ReplacedValues>? Remember(RolloutFacts facts)
    {
        var keys = Baking(facts.Copies).ToList();
        var replaced = ChangeDigests.Of(facts.Copies, _name, keys);
        return !GoesBack && (!facts.State.IsRepair || keys.TrueForAll(key => facts.Copies.HashOf(_name, key) == ContentHash.Absent))
            ? ChangeDigests.Remember(facts, replaced)
            : ChangeDigests.Forget(facts, replaced);
    }

    public bool Has(Key key) => _keys.BinarySearch(key) >= 0;

    /// <summary>True if all its keys were pushed, or have expired.</summary>
    public bool IsEmpty(IStagedCopies copies) =>
        _keys.Count < MaxKeys && !_keys.Exists(key => copies.Differs(RolloutNames.Ring(_name, 1), _name, key));

    /// <summary>To be called while the change bakes and is not empty.</summary>
    public void RememberValues(RolloutFacts facts)
    {
        if (_keys.Count <= MaxRejectedKeys && (_baking.Values is null || _baking.Order != facts.State.Order))
        {
            var ring = RolloutNames.Ring(_name, 1);
            _baking = (facts.State.Order, [.. Baking(facts.Copies).Select(key => (key, facts.Copies.HashOf(ring, key)))]);
        }
    }

    /// <summary>For a change that <see cref="IsEmpty"/>: true if a push has put other values in its place, as a kill switch does.</summary>
    public bool WasOverwritten(RolloutFacts facts) => _baking.Order != facts.State.Order && _baking.Values is [_, ..] values
        && values.TrueForAll(one => facts.Copies.HashOf(_name, one.Key) != one.Hash);

    /// <summary>True if writers no longer want the change as it is.</summary>
    /// <param name="isExact">False if a write of the last moments may be missed.</param>
    public bool IsCorrected(RolloutFacts facts, bool isExact)
    {
        if ((facts.NextSequence, facts.State.Order) != (_compared.Sequence, _compared.Order)
            && (isExact || facts.Now - _compared.At >= CompareMilliseconds))
        {
            var all = Compare(facts.Copies).ToList();
            _compared = (facts.NextSequence, facts.State.Order, facts.Now);
            Rewritten = all.FindAll(rewrite => rewrite.Kind != RewriteKind.None);
            IsAllRewritten = Rewritten.Count == all.Count && all.Count > 0 && _keys.Count < MaxKeys;
        }

        return IsUndone || Rewritten.Exists(rewrite => Rewrites.IsCorrection(facts.State, rewrite));
    }

    /// <param name="failed">None if it is not known which applications have failed.</param>
    public RejectedChange Reject(IStagedCopies copies, IReadOnlyList<ApplicationBaseline> failed)
    {
        var prefixes = failed.SelectMany(one => one.Prefixes.DefaultIfEmpty("")).Distinct().Select(Encoding.UTF8.GetBytes).ToList();
        var (ring, bytes) = (RolloutNames.Ring(_name, 1), 0);
        var changed = Baking(copies).ToList();
        var read = changed.FindAll(key => prefixes.Exists(prefix => key.Span.StartsWith(prefix))) is [_, ..] some ? some : changed;
        var listed = read.Where(key => copies.HashOf(ring, key) != copies.HashOf(_name, key))
            .Take(MaxRejectedKeys).TakeWhile(key => (bytes += key.Span.Length) <= MaxRejectedBytes)
            .Select(key => new RejectedKey(key.Span.ToArray(), ContentHash.Shorten(copies.HashOf(ring, key)))).ToList();
        return new(listed, listed.Count == read.Count && _keys.Count < MaxKeys, read.Count < changed.Count)
        {
            Digest = ChangeDigests.Of(copies, ring, changed),
        };
    }

    /// <summary>The keys that were not pushed meanwhile.</summary>
    private IEnumerable<Key> Baking(IStagedCopies copies)
    {
        var ring = RolloutNames.Ring(_name, 1);
        return _keys.Where(key => copies.Differs(ring, _name, key));
    }

    private IEnumerable<Rewrite> Compare(IStagedCopies copies)
    {
        var (ring, writers) = (RolloutNames.Ring(_name, 1), RolloutNames.Next(_name));
        RewriteKind KindOf(Key key) => !copies.Differs(writers, ring, key) ? RewriteKind.None
            : copies.Differs(writers, _name, key) ? RewriteKind.Replaced
            : copies.HashOf(_name, key) == ContentHash.Absent ? RewriteKind.Removed : RewriteKind.Reverted;
        return Baking(copies).Select(key => new Rewrite(key, KindOf(key)));
    }

    private bool HasKeyWith(string prefix)
    {
        if (!_prefixes.TryGetValue(prefix, out var has))
        {
            var bytes = Encoding.UTF8.GetBytes(prefix);
            _prefixes[prefix] = has = _keys.Exists(key => key.Span.StartsWith(bytes));
        }

        return has;
    }
}
