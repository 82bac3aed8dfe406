using System.Collections.Concurrent;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>
/// The calls of all clients of a run. A restore uses revisions again, so each one starts an era with keys of its own: the calls of one
/// era form one history for the checkers.
/// </summary>
internal sealed class CallLog
{
    /// <summary>How keys start, after the prefix of the era, that are written once.</summary>
    public const string Unique = "once/";

    private readonly ConcurrentQueue<Call> _calls = new();
    private readonly ConcurrentDictionary<int, long> _restored = new();
    private int _clients;

    public int Era => _restored.Count;

    public IReadOnlyList<Call> Calls => [.. _calls];

    /// <summary>The new key that any client wrote last.</summary>
    public string LastKey { get; set; } = "none";

    public int NextClient() => Interlocked.Increment(ref _clients);

    public void Add(Call call) => _calls.Enqueue(call);

    /// <summary>Starts the next era. The hub must be down, and stay down until the calls in flight have ended.</summary>
    /// <param name="restored">The last revision that the restore keeps.</param>
    public void EndEra(long restored) => _restored[Era] = restored;

    /// <summary>Whether a restore was told to drop an acknowledged write.</summary>
    public bool IsDropped(Call write) => _restored.TryGetValue(write.Era, out var restored) && write.Reply.Revision.Value > restored;
}
