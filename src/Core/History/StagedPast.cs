using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Where the past of a staged keyspace is. Writers changed the stable copy before <see cref="Since"/>, and the writers' keyspace after it.
/// </summary>
internal sealed class StagedPast(IQuicksilverClient client, string name, Revision since)
{
    public string Name => name;

    /// <summary>When the writers' keyspace was created.</summary>
    public Revision Since => since;

    public IKeyspace Next => client.Keyspace(RolloutNames.Next(name));

    public IKeyspace Stable => client.Keyspace(RolloutNames.Stable(name));

    /// <summary>It exists as long as the writers' keyspace, and gets every change first.</summary>
    public IKeyspace FirstRing => client.Keyspace(RolloutNames.Ring(name, 1));

    /// <summary>
    /// For the name of a staged keyspace or of its writers' keyspace. Null for any other, and if the caller may not know of both.
    /// It needs neither the hub nor a right to the state.
    /// </summary>
    public static async ValueTask<StagedPast?> FindAsync(IQuicksilverClient client, string keyspace, CancellationToken cancellation)
    {
        var name = RolloutNames.AsNext(keyspace) ?? keyspace;
        if (name.Length > RolloutNames.MaxLength || RolloutNames.AsCopy(name) is not null || !Names.IsValid(name)
            || await FindListedAsync(client, RolloutNames.Next(name), cancellation).ConfigureAwait(false) is not { } next
            || await FindListedAsync(client, name, cancellation).ConfigureAwait(false) is not { } own)
        {
            return null;
        }

        // Only for a staged keyspace is this another name of itself.
        var stable = await client.Catalog.FindAsync(RolloutNames.Stable(name), ReadOptions.Eventual, cancellation).ConfigureAwait(false);
        return stable?.Id == own.Id ? new(client, name, next.CreatedAt) : null;
    }

    /// <summary>As <see cref="FindAsync"/>, but null unless the name means a copy that was not filled yet at a revision.</summary>
    public static async ValueTask<StagedPast?> FindBeforeCopyAsync(
        IQuicksilverClient client, string keyspace, Revision at, CancellationToken cancellation) =>
        await FindAsync(client, keyspace, cancellation).ConfigureAwait(false) is { } past
        && (at < (await client.Catalog.FindAsync(keyspace, cancellation: cancellation).ConfigureAwait(false))?.CreatedAt
            || await past.WasFillingAsync(at, cancellation).ConfigureAwait(false))
            ? past
            : null;

    /// <summary>If <see cref="FindAsync"/> has found nothing: true if the name still is the writers' keyspace of a rollout.</summary>
    public static async ValueTask<bool> IsHiddenAsync(IQuicksilverClient client, string keyspace, CancellationToken cancellation)
    {
        try
        {
            return RolloutNames.AsNext(keyspace) is not null
                && await new RolloutReader(client).FindAsync(keyspace, ReadOptions.Session, cancellation).ConfigureAwait(false) is not null;
        }
        catch (QuicksilverException e) when (IsOutOfReach(e))
        {
            return false;
        }
    }

    /// <summary>A list has no rings in place of their keyspace, and a region does not ask the hub for a name that it lacks.</summary>
    private static async ValueTask<KeyspaceInfo?> FindListedAsync(IQuicksilverClient client, string name, CancellationToken cancellation)
    {
        for (var after = name.Length > 1 ? name[..^1] : null; ;)
        {
            var page = await client.Catalog.ListPageAsync("", after, 16, cancellation: cancellation).ConfigureAwait(false);
            if ((after = page.Next) is null || string.CompareOrdinal(after, name) >= 0)
            {
                return page.Keyspaces.FirstOrDefault(listed => listed.Name.Value == name);
            }
        }
    }

    /// <summary>True if the hub made the first copies at a revision, so that it is not a writer's. False if that is not known.</summary>
    public async ValueTask<bool> WasFillingAsync(Revision at, CancellationToken cancellation) =>
        await FindStateAsync(at, cancellation).ConfigureAwait(false) is { Phase: RolloutPhase.Preparing, FormerRings: 0 };

    /// <summary>The state of the rollouts at a revision. Null if the change log or the caller's rights do not show it.</summary>
    public async ValueTask<RolloutState?> FindStateAsync(Revision at, CancellationToken cancellation)
    {
        try
        {
            var states = client.Keyspace(RolloutNames.Keyspace.Value).History;
            return await states.GetAsync(name + RolloutNames.StateSuffix, at, cancellation).ConfigureAwait(false) is { } row
                ? RolloutState.Read(row.Value.Span)
                : null;
        }
        catch (QuicksilverException e) when (IsOutOfReach(e) || e.Code == QuicksilverErrorCode.TooOld)
        {
            return null;
        }
    }

    /// <summary>True if the caller or its node cannot read a keyspace.</summary>
    public static bool IsOutOfReach(QuicksilverException e) =>
        e.Code is QuicksilverErrorCode.AccessDenied or QuicksilverErrorCode.KeyspaceNotFound or QuicksilverErrorCode.KeyspaceNotHeld;

    /// <summary>As <see cref="IKeyspaceHistory.ReadPageAsync"/>: the versions that writers have made, without the hub's copies.</summary>
    public async ValueTask<HistoryPage> ReadPageAsync(Key key, Revision? before, int limit, CancellationToken cancellation)
    {
        List<KeyVersion> versions = [];
        if (!(before <= since))
        {
            var page = await ((KeyspaceHistory)Next.History).ReadOwnPageAsync(key, before, limit, cancellation).ConfigureAwait(false);
            versions.AddRange(await VersionMarks.AddAsync(this, key, page.Versions, cancellation).ConfigureAwait(false));
            if (versions is [.., { Principal: null } oldest] && await WasFillingAsync(oldest.Revision, cancellation).ConfigureAwait(false))
            {
                versions.RemoveAt(versions.Count - 1);
            }
            else if (page.Next is not null || page.RetainedFrom is not null)
            {
                return page with { Versions = versions };
            }

            before = since;
        }

        if (versions.Count == limit)
        {
            return new(versions, before, null);
        }

        var earlier = await Stable.History.ReadPageAsync(key, before, limit - versions.Count, cancellation).ConfigureAwait(false);
        versions.AddRange(earlier.Versions.Select(version => version with { Rollout = VersionOutcome.Served }));
        return earlier with { Versions = versions };
    }
}
