using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>A key that a file of settings gives.</summary>
/// <param name="Line">Where it starts in the file, from 1.</param>
internal sealed record ParsedKey(string Key, string Value, int Line)
{
    /// <summary>
    /// How the readers that the file was written for read it differently. Each is a sentence without its full stop and
    /// without a value.
    /// </summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>The variables that this key holds because they cannot have keys of their own.</summary>
    public IReadOnlyList<ParsedKey> Members { get; init; } = [];
}
