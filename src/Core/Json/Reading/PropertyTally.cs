using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;

namespace Quicksilver.Core;

/// <summary>The part of a <see cref="PropertyCensus"/> for one type. Rows are numbered from 1 as they are read.</summary>
internal sealed class PropertyTally(ObjectShape shape)
{
    private const int MaxUnreadNames = 40;

    /// <summary>Fewer objects can have one name in place of another by chance.</summary>
    private const int ManyObjects = 10;

    private readonly Use[] _filled = Array.ConvertAll(shape.Properties, _ => new Use());
    private readonly Dictionary<string, Use> _unread = [];
    private readonly List<(string Name, string LooseName)> _withoutSetter = [.. FindWithoutSetter(shape)];
    private readonly List<string> _findings = [];
    private (long Number, string Key) _row;
    private long _objects;
    private long _rows;

    public ObjectShape Shape => shape;

    public void BeginObject((long Number, string Key) row) =>
        (_rows, _row, _objects) = (row.Number == _row.Number ? _rows : _rows + 1, row, _objects + 1);

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Add(StoredName name)
    {
        var use = name.Property is { } property ? _filled[property.Offset] : FindUnread(name);
        if (use is not null)
        {
            (use.Last, use.Count) = (_row, use.Count + 1);

            // A property that is filled again can be lost again.
            use.IsReported &= name.Property is null;
        }
    }

    /// <param name="rowsBefore">The number that the rows of the later tally have in front of them.</param>
    public void Append(PropertyTally later, long rowsBefore)
    {
        void Join(Use? own, Use other)
        {
            if (own is not null && other.Count > 0)
            {
                (own.Last, own.Count) = ((other.Last.Number + rowsBefore, other.Last.Key), own.Count + other.Count);
            }
        }

        for (var i = 0; i < _filled.Length; i++)
        {
            Join(_filled[i], later._filled[i]);
            _filled[i].IsReported &= later._filled[i].Count == 0;
        }

        foreach (var (name, use) in later._unread)
        {
            Join(FindUnread(new(name)), use);
        }

        (_rows, _objects, _row) = (_rows + later._rows, _objects + later._objects, (later._row.Number + rowsBefore, later._row.Key));
    }

    /// <summary>A bool is left out, because writers that omit false may never write it.</summary>
    public string? FindNeverFilled(int rows) => shape.Properties
        .Where(property => _rows >= rows && property.IsNeeded && property.Type != typeof(bool) && _filled[property.Offset].Count == 0)
        .Select(property => NameOf(property.MemberName)).FirstOrDefault();

    /// <param name="replaced">The table is assumed to have only rows with a higher number.</param>
    public void Report(long replaced, Func<string, bool> isCurrent, Action<string> report)
    {
        List<string>? unfilled = null;
        foreach (var property in shape.Properties)
        {
            var use = _filled[property.Offset];
            if (!property.IsRead || use.IsReported || use.Count == _objects || _row.Number <= replaced)
            {
                continue;
            }

            use.IsReported = use.Count == 0 || (use.Last.Number <= replaced && !isCurrent(use.Last.Key));
            if (use.IsReported)
            {
                (unfilled ??= []).Add(NameOf(property.MemberName));
            }
            else
            {
                FindOtherName(property, lacking: _objects - use.Count);
            }
        }

        if (unfilled is not null)
        {
            _findings.Add(DescribeUnfilled(unfilled, replaced));
        }

        _findings.ForEach(report);
        _findings.Clear();
    }

    private string DescribeUnfilled(List<string> properties, long replaced)
    {
        var unread = _unread.Where(name => name.Value.Last.Number > replaced).Select(name => $"{new StoredName(name.Key)}");
        return $"No row fills {string.Join(", ", properties)}, so the application reads the default value. "
            + $"Stored names that no property reads: {string.Join(", ", unread.DefaultIfEmpty("none"))}. "
            + "Rename the property or the column. If it is the key column, import with --keep-key-column.";
    }

    /// <summary>Finds a renamed column beside rows of an earlier import, which still fill the property.</summary>
    private void FindOtherName(PropertyShape property, long lacking)
    {
        foreach (var (name, use) in _unread)
        {
            if (lacking >= ManyObjects && use.Count == lacking && !use.IsReported)
            {
                use.IsReported = true;
                _findings.Add(
                    $"Some rows do not fill {NameOf(property.MemberName)}, and as many have the name {new StoredName(name)}, "
                    + "which no property reads. If the column was renamed, give it its old name again.");
            }
        }
    }

    private Use? FindUnread(StoredName name) =>
        _unread.TryGetValue(name.Text, out var use) || _unread.Count == MaxUnreadNames || name.IsDiscriminator
            ? use
            : AddUnread(name);

    private Use AddUnread(StoredName name)
    {
        var members = _withoutSetter.Where(member => member.LooseName == StoredName.Loosen(name.Text));
        _findings.AddRange(members.Select(member =>
            $"The stored name {name} cannot fill {NameOf(member.Name)}. Make that a property with a public setter."));
        return _unread[name.Text] = new();
    }

    private string NameOf(string member) => $"{JsonShape.NameOf(shape.Type)}.{member}";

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

    /// <summary>The objects that have had one property or name.</summary>
    private sealed class Use
    {
        public (long Number, string Key) Last { get; set; }

        public long Count { get; set; }

        public bool IsReported { get; set; }
    }
}
