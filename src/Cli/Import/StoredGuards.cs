using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli.Import;

/// <summary>Reads the guards of a keyspace for a command that checks them before it writes.</summary>
internal static class StoredGuards
{
    /// <summary>Their row; empty if there are none, or if the credentials may not read them.</summary>
    /// <param name="ifHidden">What follows from the latter, for the message.</param>
    public static async Task<ReadOnlyMemory<byte>> ReadAsync(Invocation run, KeyspaceName keyspace, string ifHidden)
    {
        var row = await GuardReads.ReadRowAsync(run.Client, keyspace, run.IsOfPrincipal, run.Cancellation);
        if (row is null && run.IsOfPrincipal)
        {
            await run.Errors.WriteLineAsync(
                $"qs: The cluster has no guards, or these credentials lack --read {DeleteLimits.GuardsKeyspace}. Without that right, {ifHidden}.");
        }

        return row.GetValueOrDefault();
    }
}
