using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>The refusal of a principal that overrides a guard without the right to.</summary>
internal static class RefusedOverride
{
    /// <param name="refusal">What the guard says.</param>
    public static string Tell(string refusal, string principal, KeyspaceName keyspace) =>
        $"{refusal}. To override it takes the right to manage the keyspace '{keyspace}', which '{principal}' does not have";

    /// <summary>What to log of a guard's refusal, without what it says of keys and values; null if it is not of an override.</summary>
    public static string? Find(ErrorReasons reasons, string? problem) => reasons.HasFlag(ErrorReasons.OverrideDenied)
        ? $"A guard refuses a write. {KnownTexts.FindMissingRight(problem ?? "") ?? "The caller may not override it"}"
        : null;
}
