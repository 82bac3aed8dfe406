using System.Net;
using Orleans;
using Orleans.Runtime;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// A membership store in memory, with the rules of the one for Redis: every write counts the version on by one, and a table that is gone fails. Any
/// number of nodes use it at once. A test empties it, puts an older copy in its place, and lets it fail or hang.
/// </summary>
internal sealed class MemoryMembershipTable : IMembershipTable
{
    private readonly Lock _lock = new();
    private (int Version, IReadOnlyList<MembershipEntry> Rows)? _table = (0, []);

    /// <summary>What every call does first.</summary>
    public Func<Task> Before { get; set; } = () => Task.CompletedTask;

    public int Writes { get; private set; }

    /// <summary>The table as it is; an assignment is what an administrator or a failover does.</summary>
    public (int Version, IReadOnlyList<MembershipEntry> Rows)? Table
    {
        get
        {
            lock (_lock)
            {
                return _table;
            }
        }

        set
        {
            lock (_lock)
            {
                _table = value;
            }
        }
    }

    public static MembershipEntry Row(int port, int generation = 1, SiloStatus status = SiloStatus.Active) => new()
    {
        SiloAddress = SiloAddress.New(new IPEndPoint(IPAddress.Loopback, port), generation), SiloName = $"node-{port}", HostName = "host", Status = status,
        ProxyPort = port, SuspectTimes = [], StartTime = DateTime.UnixEpoch, IAmAliveTime = DateTime.UnixEpoch,
    };

    public async Task<MembershipTableData> ReadAll()
    {
        await Before();
        var (version, rows) = Table ?? throw new InvalidOperationException("The table is gone.");
        return new([.. rows.Select(row => Tuple.Create(Copy(row), $"{version}"))], new(version, $"{version}"));
    }

    private static MembershipEntry Copy(MembershipEntry row) => new()
    {
        SiloAddress = row.SiloAddress, SiloName = row.SiloName, HostName = row.HostName, Status = row.Status, ProxyPort = row.ProxyPort,
        SuspectTimes = row.SuspectTimes, StartTime = row.StartTime, IAmAliveTime = row.IAmAliveTime,
    };

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) => WriteAsync(entry, tableVersion, isNew: true);

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) => WriteAsync(entry, tableVersion, isNew: false);

    private async Task<bool> WriteAsync(MembershipEntry entry, TableVersion next, bool isNew)
    {
        await Before();
        lock (_lock)
        {
            var (version, rows) = _table ?? throw new InvalidOperationException("The table is gone.");
            if ($"{version}" != next.VersionEtag || next.Version != version + 1 || rows.Any(row => row.SiloAddress.Equals(entry.SiloAddress)) == isNew)
            {
                return false;
            }

            _table = (next.Version, [.. rows.Where(row => !row.SiloAddress.Equals(entry.SiloAddress)), Copy(entry)]);
            Writes++;
            return true;
        }
    }

    public async Task UpdateIAmAlive(MembershipEntry entry)
    {
        await Before();
        lock (_lock)
        {
            _table?.Rows.SingleOrDefault(row => row.SiloAddress.Equals(entry.SiloAddress))?.IAmAliveTime = entry.IAmAliveTime;
        }
    }

    public async Task InitializeMembershipTable(bool tryInitTableVersion)
    {
        await Before();
        lock (_lock)
        {
            _table ??= (0, []);
        }
    }

    public Task<MembershipTableData> ReadRow(SiloAddress key) => throw new NotSupportedException();

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => Before();

    public Task DeleteMembershipTableEntries(string clusterId) => throw new NotSupportedException();
}
