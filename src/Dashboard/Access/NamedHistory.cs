using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>The past of a keyspace, with the names of those who changed something here. Its undo is not logged: use <see cref="UndoRun"/>.</summary>
internal sealed class NamedHistory(IKeyspaceHistory history, LoggedClient client) : IKeyspaceHistory
{
    private KeyVersion Name(KeyVersion version) => version.Principal is null ? version with { Principal = client.AuthorOf(version.Revision) } : version;

    /// <inheritdoc/>
    public IAsyncEnumerable<KeyVersion> ListAsync(Key key, CancellationToken cancellation) => history.ListAsync(key, cancellation).Select(Name);

    /// <inheritdoc/>
    public async ValueTask<HistoryPage> ReadPageAsync(Key key, Revision? before, int limit, CancellationToken cancellation)
    {
        var page = await history.ReadPageAsync(key, before, limit, cancellation).ConfigureAwait(false);
        return page with { Versions = [.. page.Versions.Select(Name)] };
    }

    /// <inheritdoc/>
    public ValueTask<Entry?> GetAsync(Key key, Revision at, CancellationToken cancellation) => history.GetAsync(key, at, cancellation);

    /// <inheritdoc/>
    public ValueTask<Entry?> GetAsync(Key key, Revision at, bool withLargeValue, CancellationToken cancellation) => history.GetAsync(key, at, withLargeValue, cancellation);

    /// <inheritdoc/>
    public ValueTask<Revision> FindRevisionAsync(DateTimeOffset time, CancellationToken cancellation) => history.FindRevisionAsync(time, cancellation);

    /// <inheritdoc/>
    public ValueTask<UndoPlan> PlanUndoAsync(ReadOnlyMemory<byte> prefix, Revision to, CancellationToken cancellation) => history.PlanUndoAsync(prefix, to, cancellation);

    /// <inheritdoc/>
    public ValueTask<UndoResult> UndoAsync(UndoPlan plan, bool inParts, CancellationToken cancellation) => history.UndoAsync(plan, inParts, cancellation);
}
