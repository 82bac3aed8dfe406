namespace Quicksilver.Model;

/// <summary>Knows where Unix systems keep their devices.</summary>
internal static class DevicePaths
{
    public static bool Has(string fullPath) => Path.GetDirectoryName(fullPath) is "/dev" or "/dev/fd" or "/dev/pts";
}
