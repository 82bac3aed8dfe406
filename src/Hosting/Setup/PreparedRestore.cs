using System.Text;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>What the backup that <c>qs restore</c> has put into a data directory knows about its cluster.</summary>
/// <param name="Issuer">See <see cref="KnownHub.Issuer"/>. Empty if it is not known.</param>
/// <param name="Regions">Those whose machines have joined with a token.</param>
internal sealed record PreparedRestore(bool IsCopy, string Issuer, IReadOnlyList<string> Regions)
{
    public static bool IsIn(string data) => File.Exists(Path.Combine(data, BackupReader.RestoreDirectory, BackupReader.PlanFile));

    public static bool IsCopyIn(string data) =>
        IsIn(data)
        && RestorePlan.Parse(ServiceUser.ReadAllText(Path.Combine(data, BackupReader.RestoreDirectory, BackupReader.PlanFile))).IsCopy;

    /// <summary>Null if there is none, or it is corrupted, which the node reports.</summary>
    public static PreparedRestore? Read(string data)
    {
        var folder = Path.Combine(data, BackupReader.RestoreDirectory);
        try
        {
            var plan = RestorePlan.Parse(ServiceUser.ReadAllText(Path.Combine(folder, BackupReader.PlanFile)));
            BackupPolicies? policies = null;
            foreach (var file in BackupFile.Select(BackupFile.List(folder), plan.Revision) ?? [])
            {
                using var stream = ServiceUser.OpenRead(Path.Combine(folder, file.Name));
                policies?.Follow(stream, plan.Revision, CancellationToken.None);
                policies ??= BackupPolicies.OfState(stream, CancellationToken.None);
            }

            return policies is null ? null : Of(plan, policies.RowsOf(KeptChanges.Revocations));
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException or MalformedDataException or FormatException)
        {
            return null;
        }
    }

    private static PreparedRestore Of(RestorePlan plan, IReadOnlyDictionary<string, string> rows)
    {
        var hub = JoinRows.Read<KnownHub>(Encoding.Latin1.GetBytes(rows.GetValueOrDefault(JoinRows.Hub, "")));
        var regions = rows.Where(row => MachineKey.Parse(row.Key) is not null)
            .Select(row => JoinRows.Read<Machine>(Encoding.Latin1.GetBytes(row.Value)))
            .Where(machine => machine is { End: null, Region: not Invitation.HubRegion }).Select(machine => machine!.Region);
        return new(plan.IsCopy, hub?.Issuer ?? "", [.. regions.Distinct().Order(StringComparer.Ordinal)]);
    }
}
