namespace Quicksilver.Model;

/// <summary>The value behind the stub of a key. Its keyspace follows from where it is used.</summary>
/// <param name="Revision">Of the row: the change-log record with this revision has the value.</param>
internal readonly record struct WantedValue(Key Key, Revision Revision, Stub Stub);
