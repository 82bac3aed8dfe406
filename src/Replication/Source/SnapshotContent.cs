using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>What one child gets of one View. Immutable; it does not own the View. Its members throw <see cref="StorageException"/>.</summary>
/// <param name="Selection">Null for everything, with the change log.</param>
/// <param name="Stubs">Null if the child must get no stub.</param>
internal sealed record SnapshotContent(View View, SnapshotHeader Header, SnapshotSelection? Selection, SnapshotStubs? Stubs)
{
    /// <summary>A snapshot of some keyspaces has no log, nor has one with stubs, because records have all values.</summary>
    /// <param name="storeBytes">The size of everything.</param>
    /// <param name="sampleBytes">As <see cref="SnapshotSourceOptions.SampleBytes"/>.</param>
    public static SnapshotContent Of(View view, SnapshotOrder order, NodeId source, Term term, long storeBytes, int sampleBytes)
    {
        var selection = order is { Wanted.IsAll: true, Held: null } ? null : new SnapshotSelection(view, order.Wanted, order.Held);
        SnapshotStubs? stubs = null;
        if (order.TableIn(view) is { } table)
        {
            var asked = selection ?? new(view, order.Wanted, order.Held);
            stubs = SnapshotStubs.For(view, asked, table, sampleBytes);
            selection = stubs is null ? selection : asked;
        }

        var progress = view.Progress with { HasStubs = stubs is not null };
        SnapshotHeader header = selection is null
            ? new(source, progress, term, storeBytes) { HasKeptRows = order.WithKeptRows && KeptRows.Since(view) is not null }
            : new(
                source, progress with { Subscription = order.Wanted, Oldest = progress.Position.Revision.Next, OldestChain = progress.Chain },
                term, stubs?.EstimatedBytes ?? selection.EstimateBytes(view), order.Held) { StubsFor = stubs is null ? null : order.Region };
        return new(view, header, selection, stubs);
    }

    public bool Has(SnapshotSection section) =>
        section is >= SnapshotSection.Rows and < SnapshotSection.End || (section == SnapshotSection.KeptRows && Header.HasKeptRows);

    /// <summary>Blocks while it reads from disk.</summary>
    public ReadOnlyMemory<byte> Read(BlockStart start, int maxBytes) =>
        SnapshotBlock.Read(View, start.Section, start.After.Span, maxBytes, Selection, Header.HasKeptRows, Stubs).WrittenMemory;

    /// <summary>As <see cref="NextBlockAnswer.Share"/>.</summary>
    public double ShareBefore(BlockStart start, SnapshotSection last) => StoredShare.Of(
        View, start.Section, start.After.Span, withLog: Selection is null && last is SnapshotSection.Unspecified or >= SnapshotSection.Records);
}
