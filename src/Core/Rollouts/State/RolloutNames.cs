using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>The keyspaces and rows that belong to a staged keyspace.</summary>
internal static class RolloutNames
{
    public const int MaxRings = 5;

    public const string StateSuffix = "/state";
    public const string OrderSuffix = "/order";

    private const string NextSuffix = ".next";
    private const string StableSuffix = ".stable";
    private const string RingSuffix = ".ring";

    /// <summary>Has a <see cref="RolloutState"/> for each staged keyspace, and the orders that the hub has not taken yet.</summary>
    public static KeyspaceName Keyspace { get; } = KeyspaceName.Parse("quicksilver.rollouts");

    /// <summary>Of a staged keyspace, so that all its other names are valid.</summary>
    public static int MaxLength => Names.MaxLength - StableSuffix.Length;

    /// <summary>Where writers write.</summary>
    public static string Next(string staged) => staged + NextSuffix;

    /// <summary>Not a keyspace of its own: every node resolves it to the staged keyspace itself, and never to a ring.</summary>
    public static string Stable(string staged) => staged + StableSuffix;

    /// <param name="number">From 1.</param>
    public static string Ring(string staged, int number) => $"{staged}{RingSuffix}{number}";

    /// <summary>The keyspace that a name would be a ring of, and the number of that ring; null if it has another form.</summary>
    public static (string Staged, int Number)? AsRing(string name) =>
        name.Length > RingSuffix.Length + 1 && name[^1] - '0' is >= 1 and <= MaxRings and var number
        && name.AsSpan(0, name.Length - 1).EndsWith(RingSuffix)
            ? (name[..^(RingSuffix.Length + 1)], number)
            : null;

    /// <summary>The reverse of <see cref="Next"/>; null if the name has another form.</summary>
    public static string? AsNext(string name) => Without(name, NextSuffix);

    /// <summary>The reverse of <see cref="Stable"/>; null if the name has another form.</summary>
    public static string? AsStable(string name) => Without(name, StableSuffix);

    /// <summary>The keyspace that a name would be a copy of if that were staged; null if the name has another form.</summary>
    public static string? AsCopy(string name) => AsNext(name) ?? AsStable(name) ?? AsRing(name)?.Staged;

    /// <summary>A pattern for all rings of the keyspaces that a name or pattern stands for.</summary>
    public static string AnyRing(string staged) => $"{staged}{RingSuffix}*";

    /// <summary>The text before a suffix; null if it does not end with it.</summary>
    public static string? Without(string text, string suffix) =>
        text.EndsWith(suffix, StringComparison.Ordinal) ? text[..^suffix.Length] : null;
}
