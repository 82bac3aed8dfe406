namespace Quicksilver.Configuration;

/// <summary>A setting that a revision changes.</summary>
/// <param name="Value">Null if the setting is deleted.</param>
/// <param name="Row">Null for a setting that the application has set itself.</param>
internal sealed record SettingChange(string Path, string? Value, Row? Row)
{
    private const int MaxNamed = 3;

    /// <summary>Names the keys of the changes that are suspected, or of all changes if none is.</summary>
    public static string Blame(IReadOnlyList<SettingChange> changes, Func<SettingChange, bool> isSuspected)
    {
        var suspects = changes.Count > 1 && changes.Where(isSuspected).Take(MaxNamed).ToList() is [_, ..] some ? some : changes;
        var names = suspects.Select(one => one.Value is null || one.Row is null ? $"the removal of '{one.Path}'" : $"{one.Row}").Distinct().ToList();
        return names.Count > MaxNamed
            ? $"{string.Join(", ", names.Take(MaxNamed))} or one of {names.Count - MaxNamed} more"
            : string.Join(" or ", names);
    }

    /// <summary>True if the message of an exception quotes the setting or its value.</summary>
    public bool IsQuotedBy(Exception e) => e is AggregateException all
        ? all.InnerExceptions.Any(IsQuotedBy)
        : e.Message.Contains($"'{Path}'", StringComparison.OrdinalIgnoreCase) || e.Message.Contains($"'{Value}'", StringComparison.Ordinal);
}
