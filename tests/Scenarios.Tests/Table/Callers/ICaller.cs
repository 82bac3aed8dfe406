using Quicksilver.Model;

namespace Quicksilver.Scenarios.Tests.Table.Callers;

/// <summary>Where a watch resumes, in the terms of each protocol.</summary>
internal sealed record Mark(WatchCursor Cursor, string ConsulIndex);

/// <summary>
/// A client of one protocol at one node. A refusal is a <see cref="QuicksilverException"/> with the code that the protocol names.
/// Operations that <see cref="Cell"/> does not offer for a caller are left out.
/// </summary>
internal interface ICaller : IAsyncDisposable
{
    /// <summary>Null for a key that does not exist.</summary>
    Task<string?> GetAsync(string keyspace, string key, CancellationToken stop);

    /// <summary>The loaded keys, and all keys again after each change.</summary>
    IAsyncEnumerable<IReadOnlyDictionary<string, string>> FollowAsync(string keyspace, string prefix, CancellationToken stop);

    Task<string?> GetLinearizableAsync(string keyspace, string key, CancellationToken stop) => throw new NotSupportedException();

    Task<IReadOnlyDictionary<string, string>> ScanAsync(string keyspace, string prefix, CancellationToken stop) => throw new NotSupportedException();

    /// <summary>The first value that the key got after the mark.</summary>
    Task<string?> WatchAsync(string keyspace, string key, Mark from, CancellationToken stop) => throw new NotSupportedException();

    /// <summary>The newest version.</summary>
    Task<string?> HistoryAsync(string keyspace, string key, CancellationToken stop) => throw new NotSupportedException();

    Task PutAsync(string keyspace, string key, string value, CancellationToken stop) => throw new NotSupportedException();
}
