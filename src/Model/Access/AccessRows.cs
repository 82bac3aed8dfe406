namespace Quicksilver.Model;

/// <summary>Where principals and roles are stored. The value of each row is an <see cref="AccessRule"/>.</summary>
internal static class AccessRows
{
    public const string PrincipalPrefix = "principal/";
    public const string RolePrefix = "role/";

    public static KeyspaceName Keyspace { get; } = KeyspaceName.Parse("quicksilver.access");
}
