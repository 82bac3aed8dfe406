namespace Quicksilver.Model;

/// <summary>A setting of a node, whose value is a text unless a derived type says more. <see cref="KnownSettings"/> has all.</summary>
/// <param name="Key">Below <see cref="Section"/>.</param>
internal record Setting(string Key)
{
    public const string Section = "Quicksilver";

    /// <summary>The key as messages name it.</summary>
    public string Name => $"{Section}:{Key}";

    /// <summary>True for a setting of the development cluster, which excludes those of a node.</summary>
    public bool IsOfDevelopment => Key.StartsWith("Development:", StringComparison.Ordinal);
}

/// <summary>One value with commas, or numbered values.</summary>
internal sealed record ListSetting(string Key) : Setting(Key);

/// <summary>An IP address.</summary>
internal sealed record AddressSetting(string Key) : Setting(Key);

/// <summary>True or false; false by default.</summary>
internal sealed record SwitchSetting(string Key) : Setting(Key);

/// <summary>A value from <paramref name="Min"/> up to and including <paramref name="Max"/>, whose default its reader works out.</summary>
internal record RangeSetting<T>(string Key, T Min, T Max) : Setting(Key)
    where T : struct, IComparable<T>
{
    public bool Allows(T value) => value.CompareTo(Min) >= 0 && value.CompareTo(Max) <= 0;
}

/// <summary>A whole number or a time with a fixed default.</summary>
internal sealed record Setting<T>(string Key, T Default, T Min, T Max) : RangeSetting<T>(Key, Min, Max)
    where T : struct, IComparable<T>;
