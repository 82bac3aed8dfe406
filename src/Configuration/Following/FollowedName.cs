namespace Quicksilver.Configuration;

/// <summary>
/// The name in the requests of one source. An instance that reads a ring by its name, such as <c>routes.ring1</c>, reads <c>routes</c>
/// while that ring does not exist. Safe for concurrent use.
/// </summary>
internal sealed class FollowedName(string configured)
{
    private volatile bool _isReplaced;

    /// <summary>The keyspace that the configured name is a ring of; null if it has another form.</summary>
    public string? Staged { get; } = configured is [_, .., '.', 'r', 'i', 'n', 'g', >= '1' and <= '5'] ? configured[..^".ring1".Length] : null;

    public bool IsReplaced { get => _isReplaced; set => _isReplaced = value; }

    public string Current => _isReplaced ? Staged! : configured;
}
