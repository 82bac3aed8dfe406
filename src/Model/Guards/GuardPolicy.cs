using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>Which writes are refused unless somebody insists: the rows of the keyspace <see cref="Keyspace"/>, one for each guarded keyspace, by its name.</summary>
internal sealed class GuardPolicy : IRowPolicy<GuardPolicy>
{
    /// <summary>Most keyspaces with guards.</summary>
    public const int MaxRows = 1_000;

    /// <summary>Most bytes of all rows: every hub member keeps them in memory. Rows of feature level 3 cannot reach it.</summary>
    public const int MaxBytes = 64 * 1024 * 1024;

    private readonly ImmutableDictionary<string, StoredRule> _rows;

    private GuardPolicy(ImmutableDictionary<string, StoredRule> rules) => _rows = rules;

    /// <summary>A row in both its meanings, so that the policy is a function of the rows alone, whenever the feature level is raised.</summary>
    /// <param name="Basic">Below <see cref="FeatureLevels.FullSchemas"/>; null if it guards nothing there.</param>
    private sealed record StoredRule(GuardRule? Basic, GuardRule Full, int Bytes)
    {
        public GuardRule? At(int featureLevel) => featureLevel < FeatureLevels.FullSchemas ? Basic : Full;
    }

    /// <inheritdoc/>
    public static KeyspaceName Keyspace { get; } = KeyspaceName.Parse(DeleteLimits.GuardsKeyspace);

    /// <inheritdoc/>
    public static GuardPolicy Empty { get; } = new(ImmutableDictionary<string, StoredRule>.Empty.WithComparers(StringComparer.Ordinal));

    /// <summary>The guards of a keyspace, or null. No allocation.</summary>
    public GuardRule? Of(string keyspace, int featureLevel) => _rows.GetValueOrDefault(keyspace)?.At(featureLevel);

    /// <summary>
    /// The keyspaces whose schemas may accept more from <see cref="FeatureLevels.FullSchemas"/> on, because the target of a "$ref" and
    /// the keywords beside it then depend on the draft.
    /// </summary>
    public IEnumerable<string> WithOldReferences =>
        _rows.Where(row => row.Value is { Basic.Schema: not null, Full.Schema: FullSchema schema } && HasReference(schema)).Select(row => row.Key);

    private static bool HasReference(FullSchema schema)
    {
        for (var reader = new Utf8JsonReader(Encoding.UTF8.GetBytes(schema.Text), JsonText.Options); reader.Read();)
        {
            if (reader.TokenType == JsonTokenType.PropertyName && reader.ValueTextEquals("$ref"u8))
            {
                return true;
            }
        }

        return false;
    }

    public GuardPolicy WithPut(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        GuardRule.OfStored(value) is { } rule
            ? new(_rows.SetItem(Encoding.Latin1.GetString(key), new(GuardRule.OfStored(value, FeatureLevels.FullSchemas - 1), rule, value.Length)))
            : WithDelete(key);

    public GuardPolicy WithDelete(ReadOnlySpan<byte> key) => _rows.IsEmpty ? this : new(_rows.Remove(Encoding.Latin1.GetString(key)));

    public GuardPolicy WithDeletedPrefix(ReadOnlySpan<byte> prefix)
    {
        var text = Encoding.Latin1.GetString(prefix);
        return new(_rows.RemoveRange(_rows.Keys.Where(name => name.StartsWith(text, StringComparison.Ordinal))));
    }

    /// <summary>True if a principal manages the keyspace whose guards a mutation changes.</summary>
    public static bool MayChange(Principal who, in MutationView mutation, RolloutPolicy? rollouts) => GuardedBy(mutation) is var name
        && who.MayManage(rollouts is not null && rollouts.OriginOf(name) != name ? rollouts.RightsOf(name) : name);

    private static string GuardedBy(in MutationView mutation) =>
        mutation.Kind == MutationKind.DeletePrefix ? Keyspace.Value : Encoding.Latin1.GetString(mutation.Key);

    /// <summary>Why these mutations must not be made, or null: a row that cannot be read would guard nothing without a word.</summary>
    /// <param name="who">The writer; null for one who may everything. Guards are settings of a keyspace, for whoever manages it.</param>
    public string? ProblemOf(ReadOnlySpan<byte> mutations, Principal? who, int featureLevel, RolloutPolicy? rollouts = null)
    {
        var reader = new ByteReader(mutations);
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            var mutation = MutationFormat.Read(ref reader);
            var name = GuardedBy(mutation);
            if (who is not null && !MayChange(who, mutation, rollouts))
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

            if (!GuardRule.TryParse(mutation.Value, featureLevel, out _, out var problem))
            {
                // If an upgrade would not help, the writer needs to know what else to change.
                return featureLevel < FeatureLevels.FullSchemas && GuardRule.TryParse(mutation.Value, out _, out problem)
                    ? $"The schema of keyspace '{name}' needs feature level {FeatureLevels.FullSchemas}, and the hub has {featureLevel}. Run qs hub upgrade."
                    : $"The guards of keyspace '{name}' are invalid: {problem}";
            }
        }

        var rows = IRowPolicy<GuardPolicy>.WithMutations(this, mutations)._rows.Values.Where(row => row.At(featureLevel) is not null).ToList();
        return rows.Count > MaxRows ? $"More than {MaxRows} keyspaces would have guards"
            : rows.Sum(row => (long)row.Bytes) > MaxBytes ? $"The guards of all keyspaces would have more than {MaxBytes} bytes: remove some, or shorten their schemas"
            : null;
    }
}
