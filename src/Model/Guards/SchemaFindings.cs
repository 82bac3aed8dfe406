namespace Quicksilver.Model;

/// <summary>What there is to say about a schema, each with its places, in the order in which it was found.</summary>
internal sealed class SchemaFindings
{
    /// <summary>Characters after which findings are only counted: the text must fit the status of a gRPC call.</summary>
    private const int MaxLength = 4_000;

    private readonly OrderedDictionary<string, List<string>> _places = new(StringComparer.Ordinal);
    private int _length;
    private int _more;

    public bool IsEmpty => _places.Count == 0;

    public void Add(SchemaPlace place, string finding)
    {
        if (_length > MaxLength)
        {
            _more++;
            return;
        }

        _length += _places.TryAdd(finding, []) ? finding.Length : 0;
        _places[finding].Add(place.ToString());
        _length += _places[finding][^1].Length + 2;
    }

    public override string ToString() =>
        string.Join("; ", _places.Select(pair => $"{pair.Key} (at {string.Join(", ", pair.Value)})")) + (_more > 0 ? $"; and {_more} more" : "");
}
