namespace Quicksilver.Core;

/// <summary>The metadata by which <c>qs apply</c> knows its keys. It means nothing to readers, so a new mark is not a change.</summary>
internal static class ApplyMarks
{
    /// <summary>What every mark begins with.</summary>
    public static ReadOnlySpan<byte> Start => "qs-apply "u8;

    /// <summary>The metadata, or nothing if it is a mark.</summary>
    public static ReadOnlySpan<byte> Without(ReadOnlySpan<byte> metadata) => metadata.StartsWith(Start) ? default : metadata;
}
