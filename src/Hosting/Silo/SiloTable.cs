using Orleans.Runtime;

namespace Quicksilver.Hosting;

/// <summary>
/// The membership table of this node's silo, in memory. Its only row is that of the silo itself, so nothing blocks its start or declares
/// it dead.
/// </summary>
internal sealed class SiloTable : IMembershipTable
{
    private readonly Lock _gate = new();
    private MembershipEntry? _own;
    private int _version;

    public Task InitializeMembershipTable(bool tryInitTableVersion) => Task.CompletedTask;

    public Task<MembershipTableData> ReadAll()
    {
        lock (_gate)
        {
            List<Tuple<MembershipEntry, string>> rows = _own is null ? [] : [new(Copy(_own), "")];
            return Task.FromResult(new MembershipTableData(rows, new(_version, "")));
        }
    }

    public Task<MembershipTableData> ReadRow(SiloAddress key) => ReadAll();

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) => UpdateRow(entry, "", tableVersion);

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion)
    {
        lock (_gate)
        {
            (_own, _version) = (Copy(entry), Math.Max(_version + 1, tableVersion.Version));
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
