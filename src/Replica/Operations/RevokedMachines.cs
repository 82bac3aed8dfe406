using System.Text;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>What the rows of joined machines say about revoked nodes, at one revision.</summary>
/// <param name="Revoked">The names whose newest machine is revoked.</param>
/// <param name="Valid">The other names. A machine that was replaced may still call under one of them.</param>
internal sealed record RevokedMachines(IReadOnlyList<RevokedNode> Revoked, IReadOnlySet<string> Valid)
{
    public static readonly RevokedMachines None = new([], new HashSet<string>());

    /// <param name="keys">The revoked keys.</param>
    public static RevokedMachines Read(View view, KeyspaceId access, IReadOnlySet<string> keys)
    {
        List<(MachineKey Id, Machine Machine)> all = [];
        var prefix = Encoding.ASCII.GetBytes(JoinRows.MachinePrefix);
        using var rows = view.OpenRows(access);
        for (var more = keys.Count > 0 && rows.Seek(prefix); more && rows.Key.StartsWith(prefix); more = rows.Next())
        {
            if (MachineKey.Parse(Encoding.Latin1.GetString(rows.Key)) is { } id && JoinRows.Read<Machine>(rows.Row.Value) is { } machine
                && Names.IsValid(machine.Region))
            {
                all.Add((id, machine));
            }
        }

        var byRevocation = all.OrderByDescending(row => row.Machine.AdmittedAt).DistinctBy(row => row.Id.Name)
            .ToLookup(row => keys.Contains(row.Id.Key));
        var revoked = byRevocation[true].Take(RevokedCallers.Max).Select(row => new RevokedNode(
            row.Id.Name, row.Id.Key, CertificateAdvice.AfterRevocationOfMachine(row.Id.Name, row.Machine.Region, row.Machine.End is null)));
        return new([.. revoked], byRevocation[false].Select(row => row.Id.Name).ToHashSet());
    }
}
