using System.Security.Cryptography;
using System.Text;

namespace Quicksilver.Core;

/// <summary>
/// The metadata of a key that <c>qs apply</c> wrote: <c>qs-apply OWNER sha256:HASH NOTE qs-input:INPUT</c>. It is stored data.
/// </summary>
/// <param name="Owner">Has no spaces.</param>
/// <param name="Hash">Of the value that was applied, as <see cref="HashOf"/> returns it.</param>
internal readonly record struct ApplyMark(string Owner, string Hash)
{
    private const string HashPrefix = "sha256:";
    private const string InputPrefix = " qs-input:";
    private const char RenamedSuffix = '+';

    /// <summary>Names the file or directory, without spaces. Null in a mark of version 0.3.</summary>
    public string? Input { get; init; }

    /// <summary>
    /// True if version 0.3 made another key of the same file. The stored owner then has a suffix.
    /// </summary>
    public bool IsRenamed { get; init; }

    public static string HashOf(ReadOnlySpan<byte> value) => Convert.ToHexStringLower(SHA256.HashData(value));

    /// <summary>Null for any other metadata.</summary>
    public static ApplyMark? Read(ReadOnlySpan<byte> metadata)
    {
        var text = metadata.StartsWith(ApplyMarks.Start) ? Encoding.UTF8.GetString(metadata[ApplyMarks.Start.Length..]) : "";
        if (text.Split(' ', 3) is not [var owner, var hash, ..])
        {
            return null;
        }

        var isHash = hash.Length == HashPrefix.Length + (2 * SHA256.HashSizeInBytes)
            && hash.StartsWith(HashPrefix, StringComparison.Ordinal);
        var last = text.AsSpan(text.LastIndexOf(' '));
        return !isHash ? null : new(owner.TrimEnd(RenamedSuffix), hash[HashPrefix.Length..])
        {
            Input = last.StartsWith(InputPrefix) ? last[InputPrefix.Length..].ToString() : null,
            IsRenamed = owner.EndsWith(RenamedSuffix),
        };
    }

    /// <summary>
    /// The metadata for a value that a person restores. With its old mark it would count as applied, if there is no inventory.
    /// </summary>
    public static ReadOnlyMemory<byte> Restored(ReadOnlyMemory<byte> earlier) => Read(earlier.Span) is null ? earlier : default;

    public byte[] ToMetadata(string note)
    {
        var text = $"{(IsRenamed ? Owner + RenamedSuffix : Owner)} {HashPrefix}{Hash} {note}".TrimEnd();
        return [.. ApplyMarks.Start, .. Encoding.UTF8.GetBytes(Input is null ? text : text + InputPrefix + Input)];
    }
}
