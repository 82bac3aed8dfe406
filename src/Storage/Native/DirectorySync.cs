using Quicksilver.Core;

namespace Quicksilver.Storage;

/// <summary>Makes the names in a directory durable: a file that was created or renamed is not there after a power cut before that.</summary>
internal static class DirectorySync
{
    /// <summary>Throws <see cref="IOException"/>. The runtime has no call for this, and its flush of files hides errors (docs/internals/design/durability.md).</summary>
    public static void Flush(string directory) => DurableNames.FlushStrictly(directory);
}
