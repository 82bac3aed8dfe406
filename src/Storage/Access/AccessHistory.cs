using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>
/// What the policies were before, as far as the change log tells. Rights only add up, so what it does not tell can only hide what somebody could read.
/// Read again only where the policies have changed. Safe for concurrent use.
/// </summary>
internal sealed class AccessHistory(AccessPolicies policies)
{
    /// <summary>Changes of the policies that are looked back at.</summary>
    private const int MaxChanges = 1_000;

    private readonly Lock _gate = new();
    private Known? _known;

    private sealed record Known(KeyspaceId Id, ChainHash Chain, List<Period> Periods);

    /// <param name="End">Log time of the next change; none for what holds now.</param>
    private readonly record struct Period(Revision From, LogTime End, AccessPolicy Policy)
    {
        public Principal Of(string[] principals)
        {
            var (policy, end) = (Policy, End);
            return Principal.Union(principals.Select(name => policy.OfPast(name, end)));
        }
    }

    /// <summary>
    /// The revision since which a principal may read a key, or all with a prefix, without a break; the next one where he may not. Looks no further back than
    /// it has to for <paramref name="from"/>.
    /// </summary>
    public Revision ReadableSince(View view, string[] principals, RightsTarget keyspace, ReadOnlySpan<byte> prefix, Revision from)
    {
        var since = view.Position.Revision.Next;
        var periods = PeriodsOf(view);
        for (var i = periods.Count - 1; i >= 0 && since > from && periods[i].Of(principals).May(AccessRight.Read, keyspace, prefix); i--)
        {
            since = periods[i].From;
        }

        return since;
    }

    private List<Period> PeriodsOf(View view)
    {
        if (view.FindKeyspace(AccessPolicy.Keyspace) is not { } keyspace || view.FindKeyspace(keyspace.Id) is not { } state)
        {
            return [];
        }

        // One reads for all: a change of a role that many have is looked at by all their watches at once.
        lock (_gate)
        {
            if (_known is not { } known || known.Id != state.Id || known.Chain != state.Chain)
            {
                _known = known = new(state.Id, state.Chain, Read(view, state));
            }

            return known.Periods;
        }
    }

    private List<Period> Read(View view, KeyspaceState state)
    {
        var first = FirstChange(view, state);
        var (from, policy) = (Revision.None, AccessPolicy.Empty);
        using (var rows = view.OpenRows(state.Id))
        {
            for (var more = rows.Seek([]); more; more = rows.Next())
            {
                // What has not changed since was there before.
                if (rows.Row.Revision < first)
                {
                    from = rows.Row.Revision > from ? rows.Row.Revision : from;
                    policy = policy.WithPut(rows.Key, rows.Row.Value);
                }
            }
        }

        if (KeptRows.Since(view) is not null && IsFirstInLog(view, state, first))
        {
            // A hub member keeps the rows that were replaced since its log begins.
            KeptRows.Scan(view, KeptRows.Family, state.Id, default, default, (key, row) =>
            {
                from = row.Revision > from ? row.Revision : from;
                policy = policy.WithPut(key, row.Value);
                return true;
            });
        }

        var periods = new List<Period>();
        using var changes = view.OpenChanges(state.Id);
        for (var more = changes.Seek(first); more; more = changes.Next())
        {
            // The log lacks a row that was written before it begins. Without it, a new key would end all watches of its principal.
            var before = new KeyspaceSequence(changes.Record.Header.Sequence.Value - 1);
            if (periods.Count == 0 && policies.Recall(view.Position.History, state.Id, before) is { } exact)
            {
                (from, policy) = exact;
            }

            periods.Add(new(from, changes.Record.Header.LogTime, policy));
            from = changes.Record.Header.Revision;
            policy = IRowPolicy<AccessPolicy>.WithMutations(policy, changes.Record.MutationBytes);
        }

        periods.Add(new(from, LogTime.None, policy));
        return periods;
    }

    private static bool IsFirstInLog(View view, KeyspaceState state, Revision change)
    {
        using var log = view.OpenKeyspaceLog(state.Id);
        return log.Seek(new(1)) && log.Revision == change;
    }

    private static Revision FirstChange(View view, KeyspaceState state)
    {
        using var log = view.OpenKeyspaceLog(state.Id);
        return log.Seek(new(Math.Max(1, state.Sequence.Value - MaxChanges + 1))) ? log.Revision : view.Position.Revision.Next;
    }
}
