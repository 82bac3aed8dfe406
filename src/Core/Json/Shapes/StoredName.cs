namespace Quicksilver.Core;

/// <summary>How well a stored name fits a property. The best fit wins.</summary>
internal enum NameFit
{
    None,
    Loose,
    OtherCase,
    Exact,
}

/// <summary>A name in a stored object, and the property that it stands for.</summary>
/// <param name="Property">Null if no property reads the name.</param>
internal sealed record StoredName(string Text, PropertyShape? Property = null, NameFit Fit = NameFit.None)
{
    /// <summary>True if it fits the name that selects a derived type.</summary>
    public bool IsDiscriminator { get; init; }

    /// <summary>True if only a derived type reads it.</summary>
    public bool IsOfDerived { get; init; }

    /// <summary>True if the type writes it itself, as it does for a computed property.</summary>
    public bool IsComputed { get; init; }

    /// <summary>True if its value in one object is known to mean neither true nor false.</summary>
    public bool IsNoBoolean { get; init; }

    /// <summary>True if it has data that the type does not get. Names such as $schema and $id have none.</summary>
    public bool IsUnread => Property is null && !IsDiscriminator && !IsComputed && !Text.StartsWith('$');

    /// <summary>The form in which names are compared: in upper case, and without underscores, hyphens and spaces.</summary>
    public static string Loosen(string name) =>
        string.Concat(name.Where(letter => letter is not ('_' or '-') && !char.IsWhiteSpace(letter))).ToUpperInvariant();

    /// <summary>The name for a message, which must stay one short line.</summary>
    public override string ToString() =>
        $"'{string.Concat(Text.Take(60).Select(letter => char.IsControl(letter) ? ' ' : letter))}'";
}
