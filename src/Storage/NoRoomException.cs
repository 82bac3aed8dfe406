namespace Quicksilver.Storage;

/// <summary>The disk has no space for the changes of a bulk transaction. Nothing was written, and the store can go on.</summary>
internal sealed class NoRoomException(string problem) : InvalidOperationException($"{problem}.");
