using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Grains;

/// <summary>
/// Notices clients before version 0.4 that read another copy of a staged keyspace than their region's. They look a name up only once, and
/// then send its id. So the node remembers which of them have asked for a copy by its own name. Safe for concurrent use.
/// </summary>
internal sealed class ReleasedClients(NodeContext node)
{
    /// <summary>Of each table. Beyond it, the half that was not used for the longest time is forgotten.</summary>
    private const int MaxRemembered = 10_000;

    private static readonly TimeSpan NotePeriod = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<(object Client, string Copy), long> _askedByName = [];
    private readonly Dictionary<(object Client, KeyspaceId Copy), long> _checked = [];

    /// <summary>A read that names a region is not a client's: another node has passed it on.</summary>
    public static bool HasSent(in ReadRequirement requirement) => requirement is { KnowsRings: false, Region: null };

    /// <param name="client">Equal for all calls of one client.</param>
    public void OnResolve(object client, string name)
    {
        if ((RolloutNames.AsRing(name) is null ? RolloutNames.AsStable(name) : name) is { } copy)
        {
            lock (_gate)
            {
                Remember(_askedByName, (client, copy));
            }
        }
    }

    /// <inheritdoc cref="OnResolve"/>
    public void OnRead(object client, KeyspaceId keyspace)
    {
        try
        {
            using var view = node.Store.AcquireView();
            if (node.Rings.Of(view).Find(keyspace) is { } own && own.Id != keyspace && IsStranded(view, client, keyspace, own.Name.Value))
            {
                node.Readers.NoteStranded(own.Name.Value);
            }
        }
        catch (Exception e) when (e is StorageException or ObjectDisposedException)
        {
            // The read itself reports that.
        }
    }

    /// <summary>True at most once in a period for each client.</summary>
    private bool IsStranded(View view, object client, KeyspaceId keyspace, string staged)
    {
        lock (_gate)
        {
            if (_checked.TryGetValue((client, keyspace), out var at) && node.Time.GetElapsedTime(at) < NotePeriod)
            {
                return false;
            }

            Remember(_checked, (client, keyspace));
            if (view.FindKeyspace(keyspace)?.Name.Value is not { } copy
                || node.Store.Rollouts.Of(view).Find(staged)?.State.Plan is not { } plan)
            {
                return false;
            }

            if (_askedByName.ContainsKey((client, copy)))
            {
                Remember(_askedByName, (client, copy));
                return false;
            }

            // A ring without regions is always read by its name. The hub also gets the reads that older regions pass on.
            return (RolloutNames.AsRing(copy) is not { } ring || plan.Rings.ElementAtOrDefault(ring.Number - 1) != RolloutPlan.NoRegions)
                && (node.Role != NodeRole.Hub || plan.RingOf(node.RingRegion) is not null);
        }
    }

    private void Remember<TKey>(Dictionary<TKey, long> table, TKey key)
        where TKey : notnull
    {
        table[key] = node.Time.GetTimestamp();
        if (table.Count > MaxRemembered)
        {
            table.OrderBy(pair => pair.Value).Take(MaxRemembered / 2).ToList().ForEach(pair => table.Remove(pair.Key));
        }
    }
}
