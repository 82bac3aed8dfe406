using System.Collections.Immutable;
using System.Text;

namespace Quicksilver.Policies;

/// <summary>Which writes are refused unless somebody insists: the rows of the keyspace <see cref="Keyspace"/>, one for each guarded keyspace, by its name.</summary>
internal sealed class GuardPolicy : IRowPolicy<GuardPolicy>
{
    /// <summary>Most keyspaces with guards.</summary>
    public const int MaxRows = 1_000;

    private readonly ImmutableDictionary<string, GuardRule> _rows;

    private GuardPolicy(ImmutableDictionary<string, GuardRule> rules) => _rows = rules;

    /// <inheritdoc/>
    public static KeyspaceName Keyspace { get; } = KeyspaceName.Parse("quicksilver.guards");

    /// <inheritdoc/>
    public static GuardPolicy Empty { get; } = new(ImmutableDictionary<string, GuardRule>.Empty.WithComparers(StringComparer.Ordinal));

    /// <summary>The guards of a keyspace, or null. No allocation.</summary>
    public GuardRule? Of(string keyspace) => _rows.GetValueOrDefault(keyspace);

    public GuardPolicy WithPut(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        GuardRule.TryParse(value, out var rule, out _) && !rule.IsEmpty ? new(_rows.SetItem(Encoding.Latin1.GetString(key), rule)) : WithDelete(key);

    public GuardPolicy WithDelete(ReadOnlySpan<byte> key) => _rows.IsEmpty ? this : new(_rows.Remove(Encoding.Latin1.GetString(key)));

    public GuardPolicy WithDeletedPrefix(ReadOnlySpan<byte> prefix)
    {
        var text = Encoding.Latin1.GetString(prefix);
        return new(_rows.RemoveRange(_rows.Keys.Where(name => name.StartsWith(text, StringComparison.Ordinal))));
    }

    /// <summary>Why these mutations must not be made, or null: a row that cannot be read would guard nothing without a word.</summary>
    /// <param name="who">The writer; null for one who may everything. Guards are settings of a keyspace, for whoever manages it.</param>
    public string? ProblemOf(ReadOnlySpan<byte> mutations, Principal? who)
    {
        var reader = new ByteReader(mutations);
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            var mutation = MutationFormat.Read(ref reader);
            var name = mutation.Kind == MutationKind.DeletePrefix ? Keyspace.Value : Encoding.Latin1.GetString(mutation.Key);
            if (who?.MayManage(name) == false)
            {
                return $"Without the right to manage keyspace '{Names.Shown(name)}', its guards cannot be changed";
            }

            if (!mutation.IsPut)
            {
                continue;
            }

            if (!Names.IsValid(name))
            {
                return $"Keys of '{Keyspace}' are names of keyspaces";
            }

            if (!GuardRule.TryParse(mutation.Value, out _, out var problem))
            {
                return $"The guards of keyspace '{name}' are invalid: {problem}";
            }
        }

        return IRowPolicy<GuardPolicy>.WithMutations(this, mutations)._rows.Count > MaxRows ? $"More than {MaxRows} keyspaces would have guards" : null;
    }
}
