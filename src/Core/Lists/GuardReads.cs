using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>The reads by which a client learns the guards of a keyspace.</summary>
internal static class GuardReads
{
    /// <summary>A decorator of the application usually passes our history on. Null for a fake.</summary>
    public static KeyspaceClient? FindOwnKeyspace(IKeyspace keyspace)
    {
        try
        {
            return (keyspace.History as KeyspaceHistory)?.Keyspace;
        }
        catch (Exception e) when (e is NotSupportedException or NotImplementedException)
        {
            return null;
        }
    }

    /// <summary>Null if the caller may not write.</summary>
    public static async Task<DeleteAllowance?> AskHubAsync(KeyspaceClient keyspace, bool countsKeys, CancellationToken cancellation)
    {
        var (client, options) = (keyspace.Client, ReadOptions.Linearizable);
        var flags = ScanFlags.DeleteLimits | (countsKeys ? ScanFlags.WithKeyCount : ScanFlags.None);
        try
        {
            var answer = await keyspace.ReadAsync(
                (found, node) => node.ScanAsync(
                    found.Id, new(client.SessionState.Require(options), default, default, default, 1, default) { Flags = flags }),
                options, client.Requests.Begin(), cancellation).ConfigureAwait(false);
            return DeleteAllowance.Read(answer.Rows.Span);
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied)
        {
            return null;
        }
    }

    /// <summary>The row of guards that applies to a keyspace, which is empty if it has none. Null if the caller sees no guards at all.</summary>
    /// <param name="isPrincipal">True if the caller's rights may hide that the keyspace is staged.</param>
    public static async Task<ReadOnlyMemory<byte>?> ReadRowAsync(
        IQuicksilverClient client, KeyspaceName keyspace, bool isPrincipal, CancellationToken cancellation)
    {
        var (isVisible, row) = await FindAsync(DeleteLimits.GuardsKeyspace, keyspace.Value).ConfigureAwait(false);
        if (!isVisible)
        {
            return null;
        }

        // The guards of a staged keyspace apply to the one that is written in its place, unless that has its own.
        if (row is null && RolloutNames.AsNext(keyspace.Value) is { } staged && await MayBeStagedAsync(staged).ConfigureAwait(false))
        {
            (_, row) = await FindAsync(DeleteLimits.GuardsKeyspace, staged).ConfigureAwait(false);
        }

        return row?.Value ?? ReadOnlyMemory<byte>.Empty;

        async Task<bool> MayBeStagedAsync(string name)
        {
            var (seesRollouts, state) = await FindAsync(RolloutNames.Keyspace.Value, name + RolloutNames.StateSuffix).ConfigureAwait(false);
            return seesRollouts ? state is not null && RolloutState.Read(state.Value.Span)?.Phase != RolloutPhase.Off : isPrincipal;
        }

        async Task<(bool IsVisible, Entry? Row)> FindAsync(string name, string key)
        {
            try
            {
                if (await client.Catalog.FindAsync(name, ReadOptions.Linearizable, cancellation).ConfigureAwait(false) is not null)
                {
                    return (true, await client.Keyspace(name).GetAsync(key, ReadOptions.Linearizable, cancellation).ConfigureAwait(false));
                }
            }
            catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied)
            {
                // The same as if the keyspace were hidden.
            }

            return (false, null);
        }
    }
}
