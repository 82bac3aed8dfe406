using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Finds the rows that later joins of the same machines have made unnecessary.
/// Invariant: each key keeps its newest row, and each token knows its machines, by their rows or by <see cref="Invitation.Holders"/>.
/// </summary>
internal static class SupersededRows
{
    /// <summary>In one admission. Each can add a condition to its transaction.</summary>
    private const int MaxDeleted = 50;

    /// <summary>Returns what an admission adds to its transaction.</summary>
    /// <param name="admitted">The row that the admission writes.</param>
    public static async Task<(List<Condition> Conditions, List<Mutation> Changes)> PruneAsync(
        IKeyspace rows, JoinLedger ledger, MachineKey admitted, DateTimeOffset now, CancellationToken cancellation)
    {
        var (conditions, changes) = (new List<Condition>(), new List<Mutation>());
        foreach (var ofToken in Candidates(ledger, admitted).Take(MaxDeleted).GroupBy(old => old.Source))
        {
            var key = JoinRows.InvitationPrefix + ofToken.Key;
            var row = await rows.GetAsync(key, ReadOptions.Linearizable, cancellation);
            var invitation = row is null ? null : JoinRows.Read<Invitation>(row.Value.Span);
            changes.AddRange(ofToken.Select(id => Mutation.Delete(id.ToString())));

            // Also for an expired token, because the clock of this member may be wrong.
            if (invitation is not null)
            {
                var kept = Invitation.KeptFor + (now < invitation.Expires ? invitation.Expires - now : TimeSpan.Zero);
                invitation = invitation with { Holders = [.. (invitation.Holders ?? []).Union(ofToken.Select(id => id.Key))] };
                conditions.Add(Condition.RevisionIs(key, row!.Revision));
                changes.Add(Mutation.Put(key, JoinRows.Write(invitation), default, kept));
            }
        }

        return (conditions, changes);
    }

    /// <summary>
    /// A transaction changes each row at most once, so this leaves out the token of the admission, and the machines that it may replace.
    /// </summary>
    private static IEnumerable<MachineKey> Candidates(JoinLedger ledger, MachineKey admitted) =>
        from row in ledger.Machines
        where row.Machine.End is null && row.Id != admitted && (row.Id.Name != admitted.Name || row.Id.Key == admitted.Key)
        group row by (row.Id.Key, row.Id.Name) into ofKey
        let isOwn = ofKey.Key == (admitted.Key, admitted.Name)
        from old in ofKey.OrderByDescending(row => row.Machine.AdmittedAt).Skip(isOwn ? 0 : 1).Index()
        where old.Item.Id.Source != admitted.Source
        orderby isOwn descending, old.Index descending
        select old.Item.Id;
}
