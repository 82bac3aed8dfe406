using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>A transaction that is sorted by key, so that it can be cut into the parts of a bulk transaction.</summary>
internal sealed class BulkPlan
{
    private const int None = -1;

    private readonly Condition[] _conditions;

    /// <summary>For each mutation, the index of the condition that goes into the same part, or <see cref="None"/>.</summary>
    private readonly int[] _conditionOf;

    /// <summary>The indexes of the conditions that go into the commit.</summary>
    private readonly List<int> _ofCommit = [];

    /// <summary>Throws <see cref="ArgumentException"/> if the changes cannot be one bulk transaction.</summary>
    public BulkPlan(IReadOnlyCollection<Condition> conditions, IReadOnlyCollection<Mutation> mutations)
    {
        (_conditions, Mutations) = ([.. conditions], [.. mutations]);
        Mutations.AsSpan().Sort(static (one, other) => one.Key.CompareTo(other.Key));
        if (ProblemOf(Mutations) is { } problem)
        {
            throw new ArgumentException(problem, nameof(mutations));
        }

        _conditionOf = new int[Mutations.Length];
        Array.Fill(_conditionOf, None);
        var keys = _conditions.Length > Limits.MaxConditions ? Array.ConvertAll(Mutations, static mutation => mutation.Key) : [];
        for (var i = 0; i < _conditions.Length; i++)
        {
            if (_conditions[i].Kind is ConditionKind.Absent or ConditionKind.RevisionIs
                && Array.BinarySearch(keys, _conditions[i].Key) is >= 0 and var at && _conditionOf[at] == None)
            {
                _conditionOf[at] = i;
            }
            else
            {
                _ofCommit.Add(i);
            }
        }

        if (_ofCommit.Count > Limits.MaxConditions)
        {
            throw new ArgumentException(
                $"The transaction has {_ofCommit.Count} conditions beside one for each changed key; the limit is {Limits.MaxConditions}.",
                nameof(conditions));
        }
    }

    /// <summary>In key order. The caller replaces large values by their references.</summary>
    public Mutation[] Mutations { get; }

    /// <summary>Cuts the mutations into parts that have at least so many bytes, unless a limit on counts ends them.</summary>
    public List<Range> Cut(int partBytes)
    {
        var (parts, start, size) = (new List<Range>(), 0, default(TransactionSize));
        for (var i = 0; i < Mutations.Length; i++)
        {
            size.Add(Mutations[i]);
            if (_conditionOf[i] != None)
            {
                size.Add(_conditions[_conditionOf[i]]);
            }

            if (size.EncodedBytes >= partBytes || size.Mutations == Limits.MaxMutations || size.Conditions == Limits.MaxConditions
                || i == Mutations.Length - 1)
            {
                parts.Add(start..(i + 1));
                (start, size) = (i + 1, default);
            }
        }

        return parts;
    }

    public ByteWriter EncodePart(BulkPart part, Range range, CommandOptions options)
    {
        var writer = new ByteWriter(Limits.DefaultPartBytes + (16 << 10));
        var conditions = _conditionOf[range].Where(static index => index != None).Select(index => _conditions[index]);
        part.Write(writer, default, default, [.. conditions], new ArraySegment<Mutation>(Mutations)[range], options);
        return writer;
    }

    public ByteWriter EncodeCommit(ValueId secret, int parts, CommandOptions options)
    {
        var (writer, deletes) = (new ByteWriter(), Mutations.Count(static mutation => mutation.Kind == MutationKind.Delete));
        new BulkCommit(secret, parts, Mutations.Length - deletes, deletes).Write(
            writer, default, default, _ofCommit.ConvertAll(index => _conditions[index]), Mutations[0].Key, Mutations[^1].Key, options);
        return writer;
    }

    /// <summary>The caller's index of a condition. The hub counts those of the commit first, and then those of the parts.</summary>
    public int IndexOfCondition(int atHub) => _ofCommit.Concat(_conditionOf.Where(static index => index != None)).ElementAt(atHub);

    private static string? ProblemOf(Mutation[] sorted)
    {
        for (var i = 0; i < sorted.Length; i++)
        {
            if (sorted[i].Key.Span.IsEmpty)
            {
                return "A mutation has no key.";
            }

            if (sorted[i].Kind == MutationKind.DeletePrefix)
            {
                return $"A transaction with a prefix delete may have {Limits.MaxMutations} mutations, {Limits.MaxConditions} conditions "
                    + $"and {Limits.MaxTransactionBytes >> 20} MiB. Delete the keys one by one, or use ReplaceAsync.";
            }

            if (i > 0 && sorted[i].Key == sorted[i - 1].Key)
            {
                return $"The transaction has two mutations of the key '{sorted[i].Key}'; it may have one per key.";
            }
        }

        return sorted.Length == 0 ? "The transaction has no mutation; a transaction changes at least one key." : null;
    }
}
