using Orleans.Runtime;
using Quicksilver.Hosting.Membership;

namespace Quicksilver.Hosting;

/// <summary>
/// The membership table that this node's silo sees, in memory. It has the silo itself, which only the silo can change, so nothing blocks its start or declares
/// it dead. During an upgrade it also shows the silos of version 0.1, which call this one over the silo port and keep part of their grain directory in it.
/// </summary>
/// <param name="shared">What was read last from the membership store; null for nothing.</param>
internal sealed class SiloTable(SiloAddress self, Func<TableView?> shared) : IMembershipTable
{
    private readonly Lock _gate = new();
    private MembershipEntry? _own;
    private HashSet<(SiloAddress Silo, SiloStatus Status)> _shown = [];
    private int _version;

    public Task InitializeMembershipTable(bool tryInitTableVersion) => Task.CompletedTask;

    public Task<MembershipTableData> ReadAll()
    {
        lock (_gate)
        {
            // Orleans lets a silo become active only if it reaches all others that it sees.
            var view = _own?.Status >= SiloStatus.Active ? shared() : null;
            var others = view?.Older.OlderSilos ?? [];
            var shown = others.Select(row => (row.SiloAddress, row.Status)).ToHashSet();

            // Not below the version of the store: the grain directory holds a call back until it has the version that the caller had.
            _version = Math.Max(shown.SetEquals(_shown) ? _version : _version + 1, view?.Version ?? 0);
            _shown = shown;
            var rows = _own is null ? others : others.Append(_own);
            return Task.FromResult(new MembershipTableData([.. rows.Select(row => Tuple.Create(Copy(row), ""))], new(_version, "")));
        }
    }

    public async Task<MembershipTableData> ReadRow(SiloAddress key)
    {
        var all = await ReadAll();
        return all.TryGet(key) is { } row ? new(row, all.Version) : new(all.Version);
    }

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) => UpdateRow(entry, "", tableVersion);

    /// <summary>Votes against other silos are dropped.</summary>
    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion)
    {
        lock (_gate)
        {
            _own = entry.SiloAddress.Equals(self) ? Copy(entry) : _own;
            _version = Math.Max(_version + 1, tableVersion.Version);
            return Task.FromResult(true);
        }
    }

    public Task UpdateIAmAlive(MembershipEntry entry)
    {
        lock (_gate)
        {
            _own?.IAmAliveTime = entry.IAmAliveTime;
            return Task.CompletedTask;
        }
    }

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => Task.CompletedTask;

    public Task DeleteMembershipTableEntries(string clusterId) => Task.CompletedTask;

    /// <summary>Orleans changes the rows that it is given.</summary>
    private static MembershipEntry Copy(MembershipEntry row) => new()
    {
        SiloAddress = row.SiloAddress, SiloName = row.SiloName, HostName = row.HostName, RoleName = row.RoleName, Status = row.Status,
        ProxyPort = row.ProxyPort, StartTime = row.StartTime, IAmAliveTime = row.IAmAliveTime, SuspectTimes = [],
    };
}
