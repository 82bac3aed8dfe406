namespace Quicksilver.Dashboard.Tests;

/// <summary>Keys with their values, which compare by content. An absent key has the value null.</summary>
internal sealed record Values(IReadOnlyDictionary<string, string> Rows)
{
    public string? this[string key] => Rows.GetValueOrDefault(key);

    public Values With(string key, string? value) => new(
        Rows.Where(row => row.Key != key).Concat(value is null ? [] : [KeyValuePair.Create(key, value)]).ToDictionary());

    public IEnumerable<string> DifferenceTo(Values other) =>
        Rows.Keys.Union(other.Rows.Keys).Where(key => this[key] != other[key]).Order(StringComparer.Ordinal);

    public bool Equals(Values? other) => other is not null && !DifferenceTo(other).Any();

    public override int GetHashCode() => Rows.Count;

    public override string ToString() => string.Join(' ', Rows.Select(row => $"{row.Key}={row.Value}").Order(StringComparer.Ordinal));
}
