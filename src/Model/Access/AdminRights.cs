using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>The one table from operation to right. Nodes enforce it for <c>qs</c> and the dashboard.</summary>
internal static class AdminRights
{
    /// <summary>Each of these rights permits the operation. The first is the smallest.</summary>
    public static AccessRight[] For(AdminOperation operation) => operation switch
    {
        AdminOperation.SeeCluster => [AccessRight.Operate, AccessRight.Maintain],

        // Stored rights rely on the right to change access permitting these two operations.
        AdminOperation.SteerCluster => [AccessRight.Maintain, AccessRight.Access],
        AdminOperation.ReadAudit => [AccessRight.Audit, AccessRight.Access],
        AdminOperation.ChangeCluster => [AccessRight.Maintain],
        AdminOperation.TakeBackup => [AccessRight.Backup],
        AdminOperation.ManageAccess => [AccessRight.Access],
        _ => [],
    };

    public static bool Permits(Principal who, AdminOperation operation) =>
        operation == AdminOperation.Connect || Array.Exists(For(operation), who.May);

    /// <summary>What a caller is told who may not do an operation.</summary>
    public static string RefusalOf(string principal, AdminOperation operation) => For(operation) is [var right, ..]
        ? $"This needs the right --{AccessRule.WordOf(right)}, which '{PrincipalSet.Shown(principal)}' does not have. "
            + "An administrator can give it with qs access grant."
        : "No right permits this operation. Use a certificate of the cluster.";
}
