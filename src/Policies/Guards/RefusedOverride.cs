namespace Quicksilver.Policies;

/// <summary>
/// The refusal of a principal that overrides a guard without the right to. Only its text tells it from other refusals of a guard: released clients know no
/// other mark of a <see cref="CommitOutcome"/>.
/// </summary>
internal static class RefusedOverride
{
    private const string Start = "To override it takes the right to manage ";
    private const string End = " does not have";

    /// <param name="refusal">What the guard says.</param>
    public static string Tell(string refusal, string principal, KeyspaceName keyspace) => $"{refusal}. {Start}the keyspace '{keyspace}', which '{principal}'{End}";

    /// <summary>What to log of a guard's refusal, without what it says of keys and values; null if it is not of an override.</summary>
    public static string? Find(string? problem) =>
        problem?.LastIndexOf(Start, StringComparison.Ordinal) is { } start and >= 0 && problem.IndexOf(End, start, StringComparison.Ordinal) is var end and >= 0
            ? $"A guard refuses a write. {problem[start..end]}{End}"
            : null;
}
