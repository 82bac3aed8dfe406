using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>A client whose writes are logged.</summary>
/// <param name="by">Who writes.</param>
/// <param name="users">Names of all who can write here.</param>
internal sealed class LoggedClient(IQuicksilverClient client, string by, IReadOnlyCollection<string> users, AuditLog log) : IQuicksilverClient
{
    /// <summary><see cref="QuicksilverClient.Corrections"/> of a client that is logged or not.</summary>
    public static TimeCorrections CorrectionsOf(IQuicksilverClient any) =>
        ((any as LoggedClient)?.Inner ?? any) is QuicksilverClient own ? own.Corrections : TimeCorrections.None;

    private IQuicksilverClient Inner => client;

    /// <inheritdoc/>
    public ICatalog Catalog => new LoggedCatalog(client.Catalog, this);

    /// <inheritdoc/>
    public SessionToken? Session
    {
        get => client.Session;
        set => client.Session = value;
    }

    /// <inheritdoc/>
    public IKeyspace Keyspace(string name) => new LoggedKeyspace(client.Keyspace(name), this);

    /// <summary>The engine of undo. Its caller logs each transaction with <see cref="RunAsync"/>.</summary>
    public KeyspaceHistory HistoryOf(string keyspace) => (KeyspaceHistory)client.Keyspace(keyspace).History;

    /// <summary>The past of a keyspace, with the names of those who made changes here.</summary>
    public IKeyspaceHistory Name(IKeyspaceHistory history) => new NamedHistory(history, this);

    /// <summary>Who made a change here that this client has read, or null. A person gets only the names that nodes give.</summary>
    public string? AuthorOf(Revision revision) =>
        client is QuicksilverClient { SessionState.OnBehalf: not null } ? null : log.AuthorOf(PositionOf(revision));

    /// <summary>In the history that this client has seen: it gets no answers of another one.</summary>
    private LogPosition PositionOf(Revision revision) => (client.Session?.Position ?? default) with { Revision = revision };

    /// <summary>As the cluster knows them, and with the names of those who made them here.</summary>
    public async ValueTask<AuditPage> ReadAuditPageAsync(AuditFilter? filter, CancellationToken cancellation)
    {
        // The cluster cannot look for a name that it does not have.
        var isOwn = filter?.Principal is { } name && users.Contains(name);
        var page = await client.Catalog
            .ReadAuditPageAsync(isOwn ? filter! with { Principal = null } : filter, cancellation).ConfigureAwait(false);
        var entries = page.Entries.Select(entry => entry.Principal is null ? entry with { Principal = AuthorOf(entry.Revision) } : entry);
        return page with { Entries = [.. isOwn ? entries.Where(entry => entry.Principal == filter!.Principal || entry.Principal?.EndsWith($"/{filter.Principal}", StringComparison.Ordinal) == true) : entries] };
    }

    public ValueTask<CommitResult> RunAsync(string what, string keyspace, IReadOnlyList<string> keys, string? condition, Func<ValueTask<CommitResult>> write) =>
        log.RunAsync(new(by, what, keyspace, keys, condition), write, PositionOf);
}

/// <summary>Creates and deletes keyspaces, and says so.</summary>
internal sealed class LoggedCatalog(ICatalog catalog, LoggedClient log) : ICatalog
{
    /// <inheritdoc/>
    public ValueTask<CommitResult> CreateAsync(string name, KeyspaceSettings? settings, CancellationToken cancellation) =>
        log.RunAsync("create keyspace", name, [], null, () => catalog.CreateAsync(name, settings, cancellation));

    /// <inheritdoc/>
    public ValueTask<CommitResult> UpdateAsync(string name, KeyspaceSettings settings, CancellationToken cancellation) =>
        log.RunAsync("update keyspace", name, [], null, () => catalog.UpdateAsync(name, settings, cancellation));

    /// <inheritdoc/>
    public ValueTask<UndeleteResult> UndeleteAsync(string name, string? into, IProgress<long>? progress, CancellationToken cancellation) =>
        throw new NotSupportedException("The dashboard does not undelete keyspaces.");

    /// <inheritdoc/>
    public ValueTask<CommitResult> DeleteAsync(string name, CancellationToken cancellation) =>
        log.RunAsync("delete keyspace", name, [], null, () => catalog.DeleteAsync(name, cancellation));

    /// <inheritdoc/>
    public ValueTask<KeyspaceInfo?> FindAsync(string name, ReadOptions? options, CancellationToken cancellation) => catalog.FindAsync(name, options, cancellation);

    /// <inheritdoc/>
    public IAsyncEnumerable<KeyspaceInfo> ListAsync(ReadOptions? options, CancellationToken cancellation) => catalog.ListAsync(options, cancellation);

    /// <inheritdoc/>
    public ValueTask<KeyspacePage> ListPageAsync(string prefix, string? after, int limit, ReadOptions? options, CancellationToken cancellation) =>
        catalog.ListPageAsync(prefix, after, limit, options, cancellation);

    /// <inheritdoc/>
    public ValueTask<AuditPage> ReadAuditPageAsync(AuditFilter? filter, CancellationToken cancellation) => log.ReadAuditPageAsync(filter, cancellation);
}
