using System.Security.Cryptography;
using System.Text;

namespace Quicksilver.Client;

/// <summary>
/// The metadata of a key that <c>qs apply</c> wrote: <c>qs-apply OWNER sha256:HASH NOTE</c>. It is stored data, so the form never changes.
/// </summary>
/// <param name="Owner">Has no spaces.</param>
/// <param name="Hash">Of the value that was applied, as <see cref="HashOf"/> returns it.</param>
internal readonly record struct ApplyMark(string Owner, string Hash)
{
    private const string Tag = "qs-apply";
    private const string HashPrefix = "sha256:";

    public static string HashOf(ReadOnlySpan<byte> value) => Convert.ToHexStringLower(SHA256.HashData(value));

    /// <summary>Null for any other metadata.</summary>
    public static ApplyMark? Read(ReadOnlySpan<byte> metadata)
    {
        if (metadata.IsEmpty || Encoding.UTF8.GetString(metadata).Split(' ', 4) is not [Tag, var owner, var hash, ..])
        {
            return null;
        }

        var isHash = hash.Length == HashPrefix.Length + (2 * SHA256.HashSizeInBytes)
            && hash.StartsWith(HashPrefix, StringComparison.Ordinal);
        return isHash ? new(owner, hash[HashPrefix.Length..]) : null;
    }

    public byte[] ToMetadata(string note) => Encoding.UTF8.GetBytes($"{Tag} {Owner} {HashPrefix}{Hash} {note}".TrimEnd());
}
