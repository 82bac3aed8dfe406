namespace Quicksilver.Core;

/// <summary>Tells a truncated or wrong list from a usual night, for a job without a limit of its own (docs/internals/design/imports.md).</summary>
internal static class DefaultDeleteLimit
{
    /// <summary>A short list often changes completely.</summary>
    public const int FewKeys = 10;

    /// <param name="before">The keys of the list before the replacement.</param>
    /// <param name="after">The keys of the input.</param>
    public static bool IsExceeded(long deleted, long before, long after) =>
        deleted > FewKeys && (deleted * 2 > before || after * 5 < before * 4);
}
