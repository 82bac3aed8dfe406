using System.Text;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Apply;

/// <summary>Which of an owner's keys belong to the input of a run. Invariant: a run deletes no others.</summary>
/// <param name="Input">For the marks that the run writes.</param>
internal sealed record InputClaim(string Owner, string Input)
{
    /// <summary>The keys that the files lack and that stay, because another input has applied them, or may have.</summary>
    public HashSet<Key> Kept { get; init; } = [];

    /// <summary>True if the run is the only input of its owner below its prefix.</summary>
    public bool TakesAll { get; init; }

    /// <summary>The name that the input had before, or null.</summary>
    public string? Former { get; init; }

    public bool Has(string input) => TakesAll || input == Input || input == Former;

    private sealed record Owned(Key Key, Entry Entry, ApplyMark Mark, bool IsInFiles);

    public static InputClaim Of(ApplyRequest request, DesiredKeys desired, StoredKeys stored)
    {
        var name = InputName.Of(request.Path, request.Input);
        var own = name.Text;

        // Input without keys comes this far only with --allow-empty.
        if (request.Prunes || desired.Values.Count == 0)
        {
            return new(request.Owner, own) { TakesAll = true };
        }

        var inputs = (
            from pair in stored.Entries
            let mark = ApplyMark.Read(pair.Value.Metadata.Span)
                ?? (stored.Inventory.Find(pair.Key, null, request.Owner) is { } applied ? new(request.Owner, "") { Input = applied.Input } : null)
            where mark?.Owner == request.Owner
            select new Owned(pair.Key, pair.Value, mark.GetValueOrDefault(), desired.Names(pair.Key))).ToLookup(key => key.Mark.Input);
        var former = inputs.Contains(own) ? null : FindFormerName(name, inputs);
        var others = inputs.Where(input => input.Key is not null && input.Key != own && input.Key != former).SelectMany(input => input);
        var kept = others.Where(key => !key.IsInFiles).Concat(FindDoubtful(request, inputs[null]));

        // A new name rewrites every key. That is wrong for a temporary file, and must not make a plan too large.
        var keepsName = former is not null && (name.Repository is null
            || desired.Values.Count + inputs[former].Count(key => !key.IsInFiles) > Limits.MaxConditions
            || desired.Values.Sum(pair => (long)pair.Value.Length) > Limits.MaxValueBytes);
        return new(request.Owner, keepsName ? former! : own) { Kept = [.. kept.Select(key => key.Key)], Former = former };
    }

    /// <summary>As git finds a rename: the old path is gone, and the new one has at least half of its keys.</summary>
    private static string? FindFormerName(InputName name, ILookup<string?, Owned> inputs) => (
        from input in inputs
        let shared = input.Count(key => key.IsInFiles)
        where input.Key is { } text && 2 * shared >= input.Count() && name.MayHaveBeen(text)
        orderby shared descending
        select input.Key).FirstOrDefault();

    /// <summary>
    /// Marks of version 0.3 name no input. But each of its runs deleted all other keys of the owner below its prefix. So a key is
    /// of this input if it has outlived such a run, or if a key of this input has outlived every run that could have written it.
    /// </summary>
    private static IEnumerable<Owned> FindDoubtful(ApplyRequest request, IEnumerable<Owned> unnamed)
    {
        var lacking = unnamed.Where(key => !key.IsInFiles).ToList();
        if (lacking.Count == 0)
        {
            return [];
        }

        var witnesses = unnamed.Where(key => key.IsInFiles).ToList();
        var lastRun = witnesses.Where(key => key.Mark.Hash == ApplyMark.HashOf(key.Entry.Value.Span))
            .Max(key => (long?)key.Entry.Revision.Value);
        List<string> names = [.. witnesses.Select(key => Encoding.UTF8.GetString(key.Key.Span)).Order(StringComparer.Ordinal)];
        bool HasWitness(Key key, Predicate<char> isSeparator)
        {
            var text = Encoding.UTF8.GetString(key.Span);
            var prefix = text[..(Array.FindLastIndex(text.ToCharArray(), isSeparator) + 1)];
            var at = names.BinarySearch(prefix, StringComparer.Ordinal);
            return at >= 0 || (~at < names.Count && names[~at].StartsWith(prefix, StringComparison.Ordinal));
        }

        // Staging has copied the keys of all inputs at one revision.
        var isCopy = RolloutNames.AsNext(request.Keyspace) is not null;
        return lacking.Where(key => key.Entry.Revision.Value <= lastRun
            ? isCopy && !HasWitness(key.Key, c => c is '/' or ':')
            : !HasWitness(key.Key, c => !char.IsLetterOrDigit(c)));
    }
}
