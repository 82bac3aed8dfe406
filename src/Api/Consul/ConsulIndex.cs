using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>
/// Consul's index: a revision, with a mark of its history in the upper bits. A restored hub gives out revisions again, and a
/// client that got the same number for other data would keep its old data. The mark is 0 until the first restore. That of a
/// filtered list also depends on the rights, which can change without a revision: by expiry, or at a paused node.
/// </summary>
internal readonly record struct ConsulIndex(ulong Value)
{
    private const int RevisionBits = 40;

    /// <summary>Keeps an index below 2^53, which JavaScript reads exactly.</summary>
    private const ulong MaxMark = (1 << 13) - 1;

    /// <summary>Two rings have other data at the same revision, so each has a mark of its own.</summary>
    private const ulong RingStep = 1_021;

    /// <summary>The revision, if the index <see cref="IsOf"/> a history.</summary>
    public Revision Revision => new((long)(Value & ((1UL << RevisionBits) - 1)));

    /// <summary>True for a number above every index of every history.</summary>
    public bool IsBeyondAll => Value >> RevisionBits > MaxMark;

    public static ConsulIndex Of(LogPosition position, ConsulScope scope) =>
        new((MarkOf(position.History, scope) << RevisionBits) + (ulong)position.Revision.Value);

    public bool IsOf(HistoryId history, ConsulScope scope) => Value >> RevisionBits == MarkOf(history, scope);

    /// <summary>A filtered list never has the mark of the whole list.</summary>
    private static ulong MarkOf(HistoryId history, ConsulScope scope) =>
        (MarkOf(history) + ((ulong)scope.Ring * RingStep) + (scope.IsFiltered ? 1 + (ulong)(scope.Id % MaxMark) : 0)) & MaxMark;

    private static ulong MarkOf(HistoryId history) => history.IsRestored ? 1 + (history.RestoredAt % MaxMark) : 0;
}
