using Quicksilver.Configuration;

namespace Quicksilver.FeatureManagement;

/// <summary>The flags of a keyspace at one revision. A broken flag keeps its last valid version, and does not hold up the others.</summary>
internal sealed class FlagSet(SourcePlan plan)
{
    private volatile Dictionary<string, Flag> _current = [];

    /// <summary>What was logged, so that it is not logged with every revision.</summary>
    private HashSet<string> _reported = [];

    /// <summary>By name, whatever its case. Never changed.</summary>
    public IReadOnlyDictionary<string, Flag> Current => _current;

    public Applied Apply(KeyspaceState state)
    {
        var next = new Dictionary<string, Flag>(state.Rows.Length, StringComparer.OrdinalIgnoreCase);
        var reported = new HashSet<string>();
        bool IsNew(string cause) => reported.Add(cause) && !_reported.Contains(cause);
        var inUse = new List<Row>(state.Rows.Length);
        string? problem = null;
        foreach (var row in state.Rows)
        {
            if ((Flag?)(row.Parsed ??= Parse(row)) is not { } flag)
            {
                continue;
            }

            if (flag.Problem is { } cause)
            {
                problem ??= cause;
                if (IsNew(cause))
                {
                    plan.Logger.FlagRejected(plan.Keyspace, cause);
                }

                flag = _current.GetValueOrDefault(flag.Name) is { Definition: not null } valid && valid.Row.Key == row.Key ? valid : flag;
            }

            inUse.Add(flag.Row);
            var other = next.GetValueOrDefault(flag.Name);
            if (other?.Layer == flag.Layer && $"key '{other.Row.Key}' names the same flag as key '{row.Key}', which wins. Delete one." is var collision && IsNew(collision))
            {
                plan.Logger.KeyIgnored(plan.Keyspace, collision);
            }

            // A valid flag wins over a broken one of any layer.
            if (other is null || (flag.Definition is not null, flag.Layer).CompareTo((other.Definition is not null, other.Layer)) >= 0)
            {
                next[flag.Name] = flag;
            }
        }

        (_current, _reported) = (next, reported);
        return new([.. inUse], problem);
    }

    private Flag? Parse(Row row) => plan.LayerOf(row.Key) is var layer and >= 0 && row.Key[plan.Prefixes[layer].Length..].TrimStart('/') is { Length: > 0 } name
        ? Flag.Parse(row, layer, name)
        : null;
}
