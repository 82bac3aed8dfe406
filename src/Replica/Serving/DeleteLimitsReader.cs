using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Answers a scan with <see cref="ScanFlags.DeleteLimits"/> from a View of the hub, which has all guards.</summary>
internal static class DeleteLimitsReader
{
    /// <summary>More than a guard counts, because an import subtracts the keys that it has added.</summary>
    private const int MaxCountedKeys = 2 * DeleteLimits.MaxCountedKeys;

    /// <summary>Rows are read with their values, and a forwarded read has little time.</summary>
    private const long MaxCountedBytes = 128 << 20;

    public static bool IsAskedBy(ScanRequest request) => (request.Flags & ~ScanFlags.WithKeyCount) == ScanFlags.DeleteLimits;

    public static ScanAnswer Read(NodeContext node, AccessGate access, View view, KeyspaceId keyspace, ScanRequest request)
    {
        if (view.FindKeyspace(keyspace) is not { Name.Value: var name })
        {
            return new(ReadStatus.KeyspaceNotFound, node.Answer(view.Progress), default, default, null);
        }

        var limits = FindLimits(view, name);
        var mayOverride = request.Requirement.OnBehalf is not { } principal
            || access.Find(view, principal)?.At(FeatureLevels.Baseline).MayManage(access.RightsOf(view, name)) == true;
        var counts = limits.Percent is not null && request.Flags.HasFlag(ScanFlags.WithKeyCount);
        var (keys, isComplete) = counts ? CountKeys(view, keyspace) : default;
        var allowance = new DeleteAllowance(limits, mayOverride, keys, isComplete);
        return new(ReadStatus.Ok, node.Rings.Answer(view, keyspace, request.Requirement), new(allowance.ToBytes()), default, null);
    }

    /// <summary>As at apply, the writers of a staged keyspace have its guards, unless their keyspace has its own.</summary>
    private static DeleteLimits FindLimits(View view, string name)
    {
        if (view.FindKeyspace(GuardPolicy.Keyspace) is not { } guards)
        {
            return default;
        }

        var limits = ReadRow(view, guards.Id, name);
        if (limits is null && RolloutPolicies.In(view).Find(name) is { } staged && staged.Next == name)
        {
            limits = ReadRow(view, guards.Id, staged.Name);
        }

        return limits.GetValueOrDefault();
    }

    private static DeleteLimits? ReadRow(View view, KeyspaceId guards, string name)
    {
        using var row = view.Get(guards, Encoding.ASCII.GetBytes(name));
        return row.Found ? DeleteLimits.Read(row.Row.Value) : null;
    }

    /// <summary><see cref="KeyspaceCounter"/> is of no use here, because it may estimate more keys than there are.</summary>
    private static (long Keys, bool IsComplete) CountKeys(View view, KeyspaceId keyspace)
    {
        long keys = 0, bytes = 0;
        using var rows = new RowCursor(view, keyspace, default, default, default, fillsCache: false);
        for (var more = rows.Seek([]); more && (!ValueKeys.Include(rows.Key) || rows.LeaveParts()); more = rows.Next())
        {
            if (keys == MaxCountedKeys || bytes > MaxCountedBytes)
            {
                return (keys, false);
            }

            keys++;
            bytes += rows.Row.SizeBytes;
        }

        return (keys, true);
    }
}
