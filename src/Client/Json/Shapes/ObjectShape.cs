using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quicksilver.Client;

/// <summary>The properties of a type, and the stored names that stand for them. Thread-safe once it is built.</summary>
internal sealed class ObjectShape(Type type)
{
    // Stored values can have any names, so only this many are remembered.
    private const int MaxKnownNames = 256;
    private const int MaxKnownNameBytes = 256;

    /// <summary>The names of earlier values, in their order. A name that is lost in a race is added again.</summary>
    private (byte[] Bytes, StoredName Name)[] _known = [];

    public Type Type => type;

    public ReadOnlySpan<(byte[] Bytes, StoredName Name)> KnownNames => _known;

    public PropertyShape[] Properties { get; set; } = [];

    /// <summary>The name whose value selects one of the <see cref="Derived"/> types; null if there are none.</summary>
    public string? Discriminator { get; init; }

    public Dictionary<string, ObjectShape> Derived { get; } = [];

    public PropertyShape? Find(string jsonName) => Array.Find(Properties, property => property.JsonName == jsonName);

    /// <summary>Matches the name at a reader. This runs for each property of each row.</summary>
    /// <param name="hint">Starts as 0 for each object. Rows usually have their names in the same order.</param>
    public StoredName Match(ref Utf8JsonReader reader, ref int hint)
    {
        var known = _known;
        for (var tried = 0; tried < known.Length; tried++)
        {
            hint = hint < known.Length ? hint + 1 : 1;
            if (reader.ValueSpan.SequenceEqual(known[hint - 1].Bytes))
            {
                return known[hint - 1].Name;
            }
        }

        var name = Match(CellText.Of(ref reader));
        if (known.Length < MaxKnownNames && reader.ValueSpan.Length <= MaxKnownNameBytes)
        {
            Volatile.Write(ref _known, [.. known, (reader.ValueSpan.ToArray(), name)]);
        }

        return name;
    }

    /// <summary>Throws <see cref="AmbiguousNameException"/> if the name fits two properties equally well.</summary>
    public StoredName Match(string text)
    {
        if (text == Discriminator)
        {
            return new(text);
        }

        var loose = StoredName.Loosen(text);
        StoredName best = new(text);
        PropertyShape? rival = null;
        foreach (var property in Properties)
        {
            var fit = FitOf(property, text, loose);
            if (fit > best.Fit)
            {
                (best, rival) = (new(text, property, fit), null);
            }
            else if (fit == best.Fit && fit != NameFit.None)
            {
                rival = property;
            }
        }

        if (rival is not null)
        {
            throw new AmbiguousNameException(
                $"the name {best} fits both of the properties {best.Property!.MemberName} and {rival.MemberName}");
        }

        return best.Property is { IsRead: true } ? best : new(text);
    }

    /// <summary>
    /// Returns for each property the name that fills it, or null. Throws <see cref="AmbiguousNameException"/> if two
    /// names fit a property equally well.
    /// </summary>
    public StoredName?[] Choose(IEnumerable<StoredName> names)
    {
        var chosen = new StoredName?[Properties.Length];
        foreach (var name in names.Where(name => name.Property is not null).OrderByDescending(name => name.Fit))
        {
            var best = chosen[name.Property!.Offset] ??= name;
            if (best.Fit == name.Fit && best.Text != name.Text)
            {
                throw new AmbiguousNameException($"both {best} and {name} fit the property {name.Property.MemberName}");
            }
        }

        return chosen;
    }

    /// <summary>The derived type that the object at a reader names, or else this type.</summary>
    public ObjectShape ActualAt(Utf8JsonReader reader)
    {
        while (Derived.Count > 0 && reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            if (reader.ValueTextEquals(Discriminator) && reader.Read())
            {
                return Derived.GetValueOrDefault(CellText.Of(ref reader), this);
            }

            reader.Skip();
        }

        return this;
    }

    /// <summary>The derived type that an object names, or else this type.</summary>
    public ObjectShape ActualOf(JsonObject json) =>
        Discriminator is not null && json[Discriminator] is { } name ? Derived.GetValueOrDefault($"{name}", this) : this;

    private static NameFit FitOf(PropertyShape property, string text, string loose)
    {
        if (text == property.JsonName)
        {
            return NameFit.Exact;
        }

        if (text.Equals(property.JsonName, StringComparison.OrdinalIgnoreCase))
        {
            return NameFit.OtherCase;
        }

        // Names such as _id and _version are a database's own, and need not mean what Id and Version do.
        var isMetadata = text.StartsWith('_') && !property.JsonName.StartsWith('_');
        return property.IsRead && !isMetadata && loose.Length > 0 && loose == property.LooseName ? NameFit.Loose : NameFit.None;
    }
}

/// <summary>Stored names and properties cannot be paired without a guess. The message has no values.</summary>
internal sealed class AmbiguousNameException(string message) : JsonException(message);
