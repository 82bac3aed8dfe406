using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Where principals and roles are stored. The value of each of these rows is an <c>AccessRule</c>.</summary>
internal static class AccessRows
{
    public const string PrincipalPrefix = "principal/";
    public const string RolePrefix = "role/";

    /// <summary>Of the rows that are an <c>Issuer</c>.</summary>
    public const string IssuerPrefix = "issuer/";

    /// <summary>Of the rows with the <c>TrustRule</c>s of a principal.</summary>
    public const string TrustPrefix = "trust/";

    /// <summary>These rights are stored as roles with this prefix.</summary>
    public const string RightRolePrefix = "quicksilver.right.";

    public static KeyspaceName Keyspace { get; } = KeyspaceName.Parse("quicksilver.access");
}
