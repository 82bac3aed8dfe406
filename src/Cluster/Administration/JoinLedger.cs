using System.Text;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>The <see cref="JoinRows"/> of machines, and the revocations, as the hub has them now.</summary>
/// <param name="Revoked">The IDs of revoked keys.</param>
internal sealed record JoinLedger(IReadOnlyList<(MachineKey Id, Machine Machine)> Machines, IReadOnlySet<string> Revoked)
{
    public IEnumerable<(MachineKey Id, Machine Machine)> Unrevoked => Machines.Where(row => !Revoked.Contains(row.Id.Key));

    /// <summary>A token or credentials admit nobody once a machine that had them is revoked. Returns the name of such a machine.</summary>
    public string? FindRevokedOf(string source, Invitation? invitation = null) =>
        HoldersOf(source, invitation).FirstOrDefault(id => Revoked.Contains(id.Key))?.Name;

    /// <summary>One row of each machine that has had a token or credentials. A replaced machine has no rows.</summary>
    /// <param name="invitation">That of the token; null for credentials.</param>
    public IEnumerable<MachineKey> HoldersOf(string source, Invitation? invitation)
    {
        var holders = (invitation?.Holders ?? []).ToHashSet();
        return Machines.Select(row => row.Id).Where(id => id.Source == source || holders.Contains(id.Key)).DistinctBy(id => id.Key);
    }

    /// <summary>The newest row of each node. The older ones only serve revocation.</summary>
    public IEnumerable<(MachineKey Id, Machine Machine)> Newest =>
        Machines.GroupBy(row => (row.Id.Name, row.Machine.Region)).Select(rows => rows.MaxBy(row => row.Machine.AdmittedAt));

    /// <param name="rows">The keyspace of the access rights.</param>
    public static async Task<JoinLedger> ReadAsync(IKeyspace rows, CancellationToken cancellation)
    {
        List<(MachineKey, Machine)> machines = [];
        foreach (var (key, value) in await ScanAsync(rows, JoinRows.MachinePrefix, cancellation).ConfigureAwait(false))
        {
            if (MachineKey.Parse(key) is { } id && JoinRows.Read<Machine>(value.Span) is { } machine)
            {
                machines.Add((id, machine));
            }
        }

        var revocations = await ScanAsync(rows, RevocationRows.Prefix, cancellation).ConfigureAwait(false);
        return new(machines, revocations.Select(row => row.Key[RevocationRows.Prefix.Length..]).ToHashSet());
    }

    public static async Task<List<(string Key, ReadOnlyMemory<byte> Value)>> ScanAsync(
        IKeyspace rows, string prefix, CancellationToken cancellation)
    {
        List<(string, ReadOnlyMemory<byte>)> found = [];
        var scan = rows.ScanAsync(new() { Prefix = Encoding.ASCII.GetBytes(prefix), Read = ReadOptions.Linearizable }, cancellation);
        await foreach (var row in scan.ConfigureAwait(false))
        {
            found.Add((Encoding.Latin1.GetString(row.Key.Span), row.Entry.Value));
        }

        return found;
    }
}
