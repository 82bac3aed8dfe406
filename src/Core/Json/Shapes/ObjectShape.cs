using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quicksilver.Core;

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

    /// <summary>How many properties are <see cref="PropertyShape.IsNeeded"/>.</summary>
    public int NeededCount { get; set; }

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

    /// <summary>Throws <see cref="StoredNameException"/> if the name fits two properties equally well.</summary>
    public StoredName Match(string text)
    {
        var loose = StoredName.Loosen(text);
        if (IsDiscriminator(text, loose))
        {
            return new(text) { IsDiscriminator = true };
        }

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
            throw new StoredNameException(
                $"the name {best} fits both of the properties {best.Property!.MemberName} and {rival.MemberName}");
        }

        return best.Property is { IsRead: true } ? best : new(text)
        {
            IsComputed = best.Property is { IsWritten: true, LacksSetter: false },
            IsOfDerived = Derived.Values.Any(other => other.Properties.Any(one => one.IsRead && FitOf(one, text, loose) != NameFit.None)),
        };
    }

    /// <summary>
    /// Throws <see cref="StoredNameException"/> if an object lacks a needed property and has a name that no property reads,
    /// as after the renaming of a column. An object that only omits a zero has no such name. Many writers omit false, so
    /// only a name whose value could be a boolean counts as the new name of one.
    /// </summary>
    public void ThrowIfRenamed(List<StoredName> names)
    {
        foreach (var lacking in Properties.Where(property => property.IsNeeded && !names.Exists(name => name.Property == property)))
        {
            if (names.Find(name => name.IsUnread && !(name.IsNoBoolean && lacking.Type == typeof(bool))) is { } unread)
            {
                throw new StoredNameException(
                    $"it lacks the property {JsonShape.NameOf(type)}.{lacking.MemberName}, and has the name {unread}, which no property reads. "
                    + "Correct the name, or give that parameter a default value. If it is the key column, import with --keep-key-column");
            }
        }
    }

    /// <summary>
    /// Returns for each property the name that fills it, or null. Throws <see cref="StoredNameException"/> if two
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
                throw new StoredNameException($"both {best} and {name} fit the property {name.Property.MemberName}");
            }
        }

        return chosen;
    }

    /// <summary>The derived type that the object at a reader names, or else this type.</summary>
    /// <param name="misspelledAt">Where the discriminator starts if the serializer does not know its spelling; otherwise -1.</param>
    public ObjectShape ActualAt(Utf8JsonReader reader, out long misspelledAt)
    {
        var (actual, hint) = (this, 0);
        StoredName? misspelled = null, rival = null, ofDerived = null;
        misspelledAt = -1;
        while (Derived.Count > 0 && reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var (name, start) = (Match(ref reader, ref hint), reader.TokenStartIndex);
            reader.Read();
            if (name.IsDiscriminator)
            {
                actual = Derived.GetValueOrDefault(CellText.Of(ref reader), this);
                if (name.Text == Discriminator)
                {
                    misspelledAt = -1;
                    return actual;
                }

                (rival, misspelled, misspelledAt) = (misspelled, name, start);
            }

            ofDerived ??= name.IsOfDerived ? name : null;
            reader.Skip();
        }

        if (rival is not null)
        {
            throw new StoredNameException($"both {rival} and {misspelled} fit the discriminator '{Discriminator}'");
        }

        // The serializer rejects an abstract type by itself.
        return misspelled is null && ofDerived is not null && !type.IsAbstract
            ? throw new StoredNameException($"it has the name {ofDerived} of a derived type, but does not say in '{Discriminator}' which type it is")
            : actual;
    }

    /// <summary>The derived type that an object names, or else this type.</summary>
    public ObjectShape ActualOf(JsonObject json) =>
        DiscriminatorIn(json) is { } name ? Derived.GetValueOrDefault($"{json[name]}", this) : this;

    /// <summary>The discriminator as an object spells it; null if the object has none.</summary>
    public string? DiscriminatorIn(JsonObject json) => Discriminator is null || json.ContainsKey(Discriminator)
        ? Discriminator
        : json.Select(field => field.Key).FirstOrDefault(name => IsDiscriminator(name, StoredName.Loosen(name)));

    /// <summary>A name that the serializer writes for a property stays that property's.</summary>
    private bool IsDiscriminator(string text, string loose) => Discriminator is not null && (text == Discriminator
        || (loose == StoredName.Loosen(Discriminator) && !IsMetadata(text, Discriminator)
            && !Derived.Values.Append(this).Any(shape => shape.Find(text) is { IsWritten: true })));

    /// <summary>Names such as _id and _version are a database's own, and need not mean what Id and Version do.</summary>
    private static bool IsMetadata(string text, string name) => text.StartsWith('_') && !name.StartsWith('_');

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

        var isMetadata = IsMetadata(text, property.JsonName);
        return property.IsRead && !isMetadata && loose.Length > 0 && loose == property.LooseName ? NameFit.Loose : NameFit.None;
    }
}

/// <summary>Stored names and properties cannot be paired without a guess. The message has no values.</summary>
internal sealed class StoredNameException(string message) : JsonException(message);
