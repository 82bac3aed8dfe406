using System.Text;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Trust;

/// <summary>The policies as the hub has them, and changes of their issuers and trust rules.</summary>
internal sealed class TrustRows(Invocation run, List<Row> rows)
{
    public AccessPolicy Policy { get; } =
        rows.Aggregate(AccessPolicy.Empty, (policy, row) => policy.WithPut(row.Key.Span, row.Entry.Value.Span));

    public static async Task<TrustRows> ReadAsync(Invocation run)
    {
        var rows = await AccessRowsReader.ReadAsync(run.Client, ReadOptions.Linearizable, run.Cancellation);
        if (rows.Count == 0)
        {
            await HiddenRights.ThrowIfHiddenAsync(run);
        }

        return new(run, rows);
    }

    /// <summary>Commits a change, and plans it again if a row that it changes was written meanwhile. Null if it is empty.</summary>
    /// <param name="plan">Returns the new rows; null for one to delete.</param>
    public static async Task<CommitResult?> ChangeAsync(Invocation run, Func<AccessPolicy, IEnumerable<PolicyChange>> plan)
    {
        while (true)
        {
            var rows = await ReadAsync(run);
            if (plan(rows.Policy).ToList() is not [_, ..] changes)
            {
                return null;
            }

            if (await rows.CommitAsync(changes) is { Status: not CommitStatus.ConditionFailed } result)
            {
                return result;
            }
        }
    }

    public static PolicyChange RulesOf(string principal, IEnumerable<TrustRule> rules) =>
        new(AccessRows.TrustPrefix + principal, TrustRule.RowOf(rules) is [_, ..] row ? row : null);

    private async Task<CommitResult> CommitAsync(List<PolicyChange> changes)
    {
        if (rows.Count == 0)
        {
            await run.Client.EnsureKeyspaceAsync(AccessRows.Keyspace.Value, run.Cancellation);
        }

        var revisions = rows.ToDictionary(row => row.Key, row => row.Entry.Revision);
        var unchanged = changes.ConvertAll(
            change => revisions.TryGetValue(change.Key, out var at) ? Condition.RevisionIs(change.Key, at) : Condition.Absent(change.Key));
        var mutations = changes.ConvertAll(
            change => change.Value is null ? Mutation.Delete(change.Key) : Mutation.Put(change.Key, Encoding.ASCII.GetBytes(change.Value)));
        return await run.Client.Keyspace(AccessRows.Keyspace.Value)
            .CommitAsync(unchanged, mutations, new() { SkipUnchanged = true }, run.Cancellation);
    }
}
