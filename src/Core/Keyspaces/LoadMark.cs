using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Marks a prefix while it is loaded in batches, so that tables, settings and flags do not take a part of it for the whole
/// (docs/internals/design/imports.md). It does nothing for a fake of a keyspace. For one caller at a time.
/// </summary>
internal sealed class LoadMark(IKeyspace keyspace, ReadOnlyMemory<byte> prefix, LoadKind kind = LoadKind.Import)
{
    /// <summary>What the user does if the load stops now; null unless this load has marked its prefix.</summary>
    public string? Advice => IsMarked ? $"Tables, settings and flags of these keys wait until you repeat the load, or {Accept}" : null;

    private string Accept => $"run 'qs keyspace accept-load {keyspace.Name}'{(prefix.IsEmpty ? "" : " with its --prefix")}.";

    public bool IsMarked { get; private set; }

    /// <summary>Creates the keyspace of an empty prefix. From feature level 10 on, it is marked by the record that creates it.</summary>
    public async Task CreateKeyspaceAsync(CatalogClient catalog, KeyspaceSettings settings, CancellationToken cancellation)
    {
        try
        {
            var result = await catalog.CreateForLoadAsync(keyspace.Name, settings, kind, cancellation).ConfigureAwait(false);
            IsMarked = result.Status == CommitStatus.Committed;
        }
        catch (QuicksilverException e) when (IsOfOldHub(e))
        {
            await catalog.CreateAsync(keyspace.Name.Value, settings, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>False if the hub is below feature level 10, or the caller may not write the whole prefix.</summary>
    public async Task<bool> BeginAsync(CancellationToken cancellation)
    {
        if (IsMarked || FindOwn() is not { } own)
        {
            return IsMarked;
        }

        try
        {
            await CommitAsync(own, MutationKind.Put, cancellation).ConfigureAwait(false);
            return IsMarked = true;
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied || IsOfOldHub(e))
        {
            return false;
        }
    }

    /// <summary>True if the prefix has the mark of a load. A caller that may not read the prefix gets false.</summary>
    public async Task<bool> ExistsAsync(CancellationToken cancellation)
    {
        try
        {
            return FindOwn() is IKeyspace own
                && (await own.GetManyAsync([LoadMarks.KeyOf(kind, prefix.Span)], ReadOptions.Linearizable, cancellation)
                    .ConfigureAwait(false))[0] is not null;
        }
        catch (QuicksilverException e) when (!e.IsTransient)
        {
            return false;
        }
    }

    /// <summary>Ends the mark of an earlier run if the input has all stored keys, and so repeats it. Otherwise returns advice.</summary>
    public async Task<string?> EndIfRepeatedAsync(Func<Key, bool> isInInput, CancellationToken cancellation)
    {
        const string Waiting = "An earlier load of this prefix is unfinished, so its tables, settings and flags still wait.";
        try
        {
            if (!await ExistsAsync(cancellation).ConfigureAwait(false))
            {
                return null;
            }

            if (await new StoredRows(keyspace, cancellation).ListAsync(prefix, cancellation)
                .AllAsync(page => page.All(isInInput), cancellation).ConfigureAwait(false))
            {
                await RemoveAsync(cancellation).ConfigureAwait(false);
                return null;
            }
        }
        catch (Exception e) when (e is QuicksilverException or OperationCanceledException)
        {
            var cause = e is QuicksilverException failure ? $"{failure.Code}" : "interrupted";
            return $"{Waiting} This run could not confirm its end ({cause}). Run it again, or {Accept}";
        }

        var remedy = kind == LoadKind.Import
            ? "To delete them, import a file with --delete-missing (.NET: without KeepMissing)."
            : "Delete them and apply again.";
        return $"{Waiting} The prefix has keys that this input lacks. {remedy} To keep them, {Accept}";
    }

    /// <summary>For each complete load: it may repeat one that has stopped. Throws only if this load has set the mark.</summary>
    public async Task EndAsync(CancellationToken cancellation)
    {
        try
        {
            await RemoveAsync(cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (!IsMarked && e is QuicksilverException or OperationCanceledException)
        {
            // The keys are written, and there is rarely a mark. If one remains, the readers that wait report it.
        }
        catch (QuicksilverException e)
        {
            throw new QuicksilverException(
                e.Code, $"All keys are written, but the hub has not confirmed the end of the load ({e.Code}). {Advice}",
                WriteOutcome.Committed, e);
        }
    }

    /// <summary>For a load that has failed, and is known to have written nothing. Never throws.</summary>
    public async Task CancelAsync()
    {
        if (IsMarked)
        {
            await ((Task)RemoveAsync(CancellationToken.None)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Lets readers have the keys as they are, whatever was loading them. Returns Unchanged if the prefix has no mark.</summary>
    public static async Task<CommitResult> RemoveAllAsync(IKeyspace keyspace, ReadOnlyMemory<byte> prefix, CancellationToken cancellation)
    {
        var result = new CommitResult(CommitStatus.Unchanged, Revision.None, default);
        foreach (var kind in Enum.GetValues<LoadKind>())
        {
            var removed = await new LoadMark(keyspace, prefix, kind).RemoveAsync(cancellation).ConfigureAwait(false);
            result = result.Status == CommitStatus.Committed ? result : removed ?? result;
        }

        return result;
    }

    /// <summary>Null if there can be no mark.</summary>
    private async Task<CommitResult?> RemoveAsync(CancellationToken cancellation)
    {
        if (FindOwn() is not { } own)
        {
            return null;
        }

        try
        {
            var result = await CommitAsync(own, MutationKind.Delete, cancellation).ConfigureAwait(false);
            IsMarked = false;
            return result;
        }
        catch (QuicksilverException e) when (!IsMarked && IsOfOldHub(e))
        {
            return null;
        }
    }

    /// <summary>A node of the previous version takes a mark for an invalid command.</summary>
    private static bool IsOfOldHub(QuicksilverException e) =>
        e.Code == QuicksilverErrorCode.InvalidRequest || e.Reasons.HasFlag(ErrorReasons.NeedsBulk);

    private ValueTask<CommitResult> CommitAsync(KeyspaceClient own, MutationKind change, CancellationToken cancellation) =>
        own.CommitAsync([], [Mutation.OfLoadMark(change, kind, prefix.Span)], options: null, ifUnknown: "Run it again.", cancellation);

    private KeyspaceClient? FindOwn() => prefix.Length > LoadMarks.MaxPrefixBytes ? null : GuardReads.FindOwnKeyspace(keyspace);
}
