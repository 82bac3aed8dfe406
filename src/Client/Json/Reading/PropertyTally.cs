using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json.Serialization;

namespace Quicksilver.Client;

/// <summary>The part of a <see cref="PropertyCensus"/> for one type. Rows are numbered from 1 as they are read.</summary>
internal sealed class PropertyTally(ObjectShape shape)
{
    private const int MaxUnreadNames = 40;

    /// <summary>In a smaller table, a few writes that omit an optional property would look like a dropped column.</summary>
    private const int ManyRows = 10;

    private readonly (long Number, string? Key)[] _filledAt = new (long, string?)[shape.Properties.Length];
    private readonly bool[] _isReported = new bool[shape.Properties.Length];
    private readonly Dictionary<string, long> _unreadAt = [];
    private readonly List<(string Name, string LooseName)> _withoutSetter = [.. FindWithoutSetter(shape)];
    private long _newNameAt;
    private bool _hasNewName;

    public ObjectShape Shape => shape;

    /// <summary>The last row that has had an object of this type.</summary>
    public (long Number, string Key) Row { get; set; }

    public void Add(StoredName name)
    {
        if (name.Property is { } property)
        {
            _filledAt[property.Offset] = Row;
        }
        else if (_unreadAt.ContainsKey(name.Text))
        {
            _unreadAt[name.Text] = Row.Number;
        }
        else if (_unreadAt.Count < MaxUnreadNames && name.Text != shape.Discriminator)
        {
            // A new name may explain a property, so that is worth another report.
            (_unreadAt[name.Text], _newNameAt, _hasNewName) = (Row.Number, Row.Number, true);
            Array.Clear(_isReported);
        }
    }

    /// <param name="replaced">The table is assumed to have only rows with a higher number.</param>
    public void Report(long replaced, int rows, Func<string, bool> isCurrent, Action<string, string> report)
    {
        if (Row.Number <= replaced)
        {
            return;
        }

        List<string>? unfilled = null;
        foreach (var property in shape.Properties)
        {
            var (last, key) = _filledAt[property.Offset];
            var isLacking = last <= replaced && (rows >= ManyRows || _newNameAt > last);
            if (property.IsRead && !_isReported[property.Offset] && (key is null || (isLacking && !isCurrent(key))))
            {
                _isReported[property.Offset] = true;
                (unfilled ??= []).Add(property.MemberName);
            }
        }

        if (unfilled is not null || _hasNewName)
        {
            _hasNewName = false;
            Report(unfilled ?? [], replaced, report);
        }
    }

    private void Report(List<string> unfilled, long replaced, Action<string, string> report)
    {
        var unread = _unreadAt.Where(name => name.Value > replaced).Select(name => new StoredName(name.Key)).ToList();
        var stored = _withoutSetter.Where(member => unread.Exists(name => StoredName.Loosen(name.Text) == member.LooseName));
        unfilled.AddRange(stored.Select(member => $"{member.Name} (it needs to be a property with a public setter)"));
        if (unfilled.Count > 0)
        {
            var type = JsonShape.NameOf(shape.Type);
            report(string.Join(", ", unfilled.Select(name => $"{type}.{name}")), unread is [] ? "none" : string.Join(", ", unread));
        }
    }

    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A field that was trimmed needs no warning.")]
    private static IEnumerable<(string, string)> FindWithoutSetter(ObjectShape shape)
    {
        var fields = shape.Type.GetFields(BindingFlags.Public | BindingFlags.Instance)
            .Where(field => !field.IsDefined(typeof(JsonIgnoreAttribute)))
            .Where(field => !shape.Properties.Any(property => property.IsRead && property.MemberName == field.Name));
        return shape.Properties.Where(property => property.LacksSetter)
            .Select(property => (property.MemberName, property.LooseName))
            .Concat(fields.Select(field => (field.Name, StoredName.Loosen(field.Name))));
    }
}
