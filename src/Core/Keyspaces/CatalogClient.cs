using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>The catalog over the link.</summary>
internal sealed class CatalogClient(QuicksilverClient client) : ICatalog
{
    private const int PageSize = 1_000;

    /// <inheritdoc/>
    public ValueTask<CommitResult> CreateAsync(string name, KeyspaceSettings? settings, CancellationToken cancellation)
    {
        var parsed = KeyspaceName.Parse(name);
        settings ??= KeyspaceSettings.Default;
        ThrowIfUnusable(settings);
        return ChangeAsync(
            name, writer => CommandWriter.WriteCreateKeyspace(writer, default, parsed, settings),
            $"Look whether keyspace '{name}' exists, or create it again: that changes nothing if it exists with these settings.", isCreation: true, cancellation);
    }

    /// <summary>Creates a keyspace whose tables wait for a load. It needs feature level 10.</summary>
    public ValueTask<CommitResult> CreateForLoadAsync(
        KeyspaceName name, KeyspaceSettings settings, LoadKind load, CancellationToken cancellation) => ChangeAsync(
        name.Value, writer => CommandWriter.WriteCreateForLoad(writer, name, settings, load), "Run it again.", true, cancellation);

    /// <inheritdoc/>
    public ValueTask<CommitResult> UpdateAsync(string name, KeyspaceSettings settings, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(settings);
        ThrowIfUnusable(settings);
        var parsed = KeyspaceName.Parse(name);
        return ChangeAsync(
            name, writer => CommandWriter.WriteUpdateKeyspace(writer, default, parsed, settings),
            $"Look which settings keyspace '{name}' has, or update it again: that changes nothing if it has these.", isCreation: false, cancellation);
    }

    /// <inheritdoc/>
    public ValueTask<CommitResult> DeleteAsync(string name, CancellationToken cancellation)
    {
        var parsed = KeyspaceName.Parse(name);
        return ChangeAsync(
            name, writer => CommandWriter.WriteDeleteKeyspace(writer, default, parsed),
            $"Look whether keyspace '{name}' still exists, and whether it is the same, before you delete it again.", isCreation: false, cancellation);
    }

    /// <inheritdoc/>
    public ValueTask<UndeleteResult> UndeleteAsync(string name, string? into, IProgress<long>? progress, CancellationToken cancellation) =>
        new KeyspaceUndelete(client, KeyspaceName.Parse(name), KeyspaceName.Parse(into ?? name)).RunAsync(progress, cancellation);

    private static void ThrowIfUnusable(KeyspaceSettings settings)
    {
        if (settings.Problem() is { } problem)
        {
            throw new ArgumentException(problem, nameof(settings));
        }
    }

    /// <param name="ifUnknown">What the caller can do where the outcome is not known: nobody can name the operation id of such a command.</param>
    private ValueTask<CommitResult> ChangeAsync(string name, Action<ByteWriter> write, string ifUnknown, bool isCreation, CancellationToken cancellation)
    {
        var bytes = new ByteWriter();
        write(bytes);
        return client.Commits.CommitAsync(Traces.ChangeKeyspace, new(name, bytes) { IfUnknown = ifUnknown, IsCreation = isCreation }, null, cancellation);
    }

    /// <inheritdoc/>
    public ValueTask<KeyspaceInfo?> FindAsync(string name, ReadOptions? options, CancellationToken cancellation)
    {
        options ??= ReadOptions.Session;
        options.ThrowIfUnusable(nameof(options));
        return client.FindKeyspaceAsync(KeyspaceName.Parse(name), options, client.Requests.Begin(options.Deadline), cancellation);
    }

    /// <inheritdoc/>
    public async IAsyncEnumerable<KeyspaceInfo> ListAsync(ReadOptions? options, [EnumeratorCancellation] CancellationToken cancellation)
    {
        options ??= ReadOptions.Session;
        options.ThrowIfUnusable(nameof(options));
        KeyspaceName? after = null;
        while (true)
        {
            var answer = await AskAsync(after, PageSize, options, cancellation).ConfigureAwait(false);
            foreach (var keyspace in answer.Keyspaces)
            {
                yield return keyspace;
                after = keyspace.Name;
            }

            if (!answer.HasMore)
            {
                yield break;
            }
        }
    }

    private async ValueTask<ListKeyspacesAnswer> AskAsync(KeyspaceName? after, int limit, ReadOptions options, CancellationToken cancellation)
    {
        var answer = await client.ReadAsync(
            node => node.ListKeyspacesAsync(new(client.SessionState.Require(options), after, limit)),
            options, client.Requests.Begin(options.Deadline),
            cancellation).ConfigureAwait(false);
        if (answer.Status != ReadStatus.Ok)
        {
            throw ReadErrorMapper.ToException(answer.Status, answer.Context, answer.Problem, "catalog");
        }

        client.SessionState.Learn(answer.Context, answer.Context.Position);
        return answer;
    }

    /// <inheritdoc/>
    public async ValueTask<KeyspacePage> ListPageAsync(string prefix, string? after, int limit, ReadOptions? options, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        ArgumentOutOfRangeException.ThrowIfLessThan(limit, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(limit, Limits.MaxScanRows);
        options ??= ReadOptions.Session;
        options.ThrowIfUnusable(nameof(options));
        KeyspaceName? from = after is null ? null : KeyspaceName.Parse(after);
        var found = new List<KeyspaceInfo>();
        if (prefix.Length > 0 && (after is null || string.CompareOrdinal(after, prefix) < 0))
        {
            // Each beginning of a name is one itself, and comes right before those that go on.
            if (!KeyspaceName.TryParse(prefix, out var first))
            {
                return new([], null);
            }

            from = first;
            if (await FindAsync(prefix, options, cancellation).ConfigureAwait(false) is { } exact)
            {
                found.Add(exact);
            }
        }

        // One more than is wanted tells whether there is a next page.
        var answer = await AskAsync(from, Math.Min(limit + 1, Limits.MaxScanRows), options, cancellation).ConfigureAwait(false);
        found.AddRange(answer.Keyspaces.TakeWhile(keyspace => keyspace.Name.Value.StartsWith(prefix, StringComparison.Ordinal)));
        var hasMore = found.Count > limit || (limit == Limits.MaxScanRows && answer.HasMore && found.Count > 0 && found[^1].Name == answer.Keyspaces[^1].Name);
        KeyspaceInfo[] page = [.. found.Take(limit)];
        return new(page, hasMore ? page[^1].Name.Value : null);
    }

    /// <inheritdoc/>
    public async ValueTask<AuditPage> ReadAuditPageAsync(AuditFilter? filter, CancellationToken cancellation)
    {
        filter ??= new();
        if (filter is { Limit: < 1 or > Limits.MaxScanRows } or { Before.Value: < 1 })
        {
            throw new ArgumentException($"The limit is {filter.Limit} and the revision {filter.Before}: the limit must be 1 to {Limits.MaxScanRows}, the revision at least 1.", nameof(filter));
        }

        KeyspaceName? keyspace = filter.Keyspace is { } name ? KeyspaceName.Parse(name) : null;
        Revision? upTo = filter.Before is { } before ? new(before.Value - 1) : null;
        var answer = await client.ReadAsync(
            node => node.AuditAsync(
                new(client.SessionState.RequirePast(ReadOptions.Session, upTo ?? Revision.None), keyspace, filter.Principal, upTo, filter.Limit)
                {
                    WithAllKeys = filter.WithAllKeys, PagesKeys = true, KeysAfter = new(filter.KeysAfter), Prefix = new(filter.Prefix),
                    Batch = filter.Batch,
                }),
            ReadOptions.Session, client.Requests.Begin(),
            cancellation).ConfigureAwait(false);
        if (answer.Status != ReadStatus.Ok)
        {
            throw ReadErrorMapper.ToException(answer.Status, answer.Context, answer.Problem, filter.Keyspace ?? "catalog");
        }

        client.SessionState.Learn(answer.Context, answer.Context.Position);
        var isAtEnd = !answer.HasMore && answer.Oldest > Revision.None.Next;
        return new([.. answer.Revisions.Select(ToEntry)], answer.HasMore ? answer.Next.Next : null, isAtEnd ? answer.Oldest : null);
    }

    private static AuditEntry ToEntry(AuditedRevision made) => new(
        made.Revision, DateTimeOffset.FromUnixTimeMilliseconds(made.Time.Value), made.Principal, made.Keyspace?.Value,
        [.. made.Keys.Select(key => new AuditedChange(key.Kind, key.Key.Length == 0 ? default : Key.From(key.Key.Span)))], made.KeyCount)
    {
        OverriddenGuards = made.OverriddenGuards, PutCount = made.PutCount, DeleteCount = made.DeleteCount, Batch = made.Batch,
    };
}
