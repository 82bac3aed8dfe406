using System.Security.Cryptography;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>The administrator's certificate and the gateways that <c>quicksilver init</c> leaves for <c>qs</c> on a hub machine.</summary>
/// <param name="loginPath">See <see cref="FindLoginPath"/>. The context is a directory beside that file.</param>
internal sealed class AdminContext(string loginPath)
{
    public const string LoginVariable = "QUICKSILVER_LOGIN";

    public string Directory { get; } = Path.Combine(Path.GetDirectoryName(loginPath) ?? "", "admin");

    public string Certificate => Path.Combine(Directory, "admin.pem");

    /// <summary>The members at the time of the setup, with the machine's own node first. Empty if there is no context.</summary>
    public string[] Gateways => File.Exists(GatewaysFile)
        ? Read(GatewaysFile).Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
        : [];

    private string GatewaysFile => Path.Combine(Directory, "gateways");

    /// <summary>Where the node may keep the hub's members. Version 0.6 did not note that, so its default places are tried.</summary>
    public IEnumerable<string> MembersFiles => File.Exists(PointerFile)
        ? Read(PointerFile).Split('\n', StringSplitOptions.RemoveEmptyEntries)
        : new[] { Path.Combine(Directory, "..", "..", "..", "quicksilver-node"), SystemdHost.StateDirectory }
            .Select(root => Path.GetFullPath(Path.Combine(root, "certificates", "hub.json")));

    private string PointerFile => Path.Combine(Directory, "members-file");

    private static string Read(string file) => TextFile.Read(file, isStrict: false, open: ServiceUser.OpenRead);

    /// <summary>Notes where the node keeps the hub's members, after <see cref="Save"/>. Writes nothing if that is known.</summary>
    public void Follow(string membersFile)
    {
        if (!MembersFiles.Contains(membersFile))
        {
            PrivateFiles.Replace(PointerFile, membersFile + "\n", isSecret: false);
        }
    }

    /// <summary>The file of <c>qs login</c>; null if it is turned off, or the user has no home directory.</summary>
    public static string? FindLoginPath(Func<string, string?> variable)
    {
        if (variable(LoginVariable) is { } named)
        {
            return named == "off" ? null : Path.GetFullPath(named);
        }

        var settings = variable("XDG_CONFIG_HOME") ?? variable("LOCALAPPDATA")
            ?? (variable("HOME") is { } home ? Path.Combine(home, ".config") : null);
        return Path.IsPathRooted(settings) ? Path.Combine(settings, "quicksilver", "login.json") : null;
    }

    /// <summary>Keeps the key of an earlier context, so that one revocation covers all its certificates.</summary>
    /// <param name="sign">Returns the certificate for a key.</param>
    public void Save(Func<ECDsa, string> sign, string authorities, IEnumerable<string> gateways)
    {
        var files = CertificateFiles.Of(Certificate);
        PrivateFiles.CreateDirectory(Directory);
        using var key = KeyFile.ReadOrMake(files.Key);
        PrivateFiles.Replace(files.Authorities, authorities, isSecret: false);
        PrivateFiles.Replace(Certificate, sign(key), isSecret: false);
        PrivateFiles.Replace(GatewaysFile, string.Concat(gateways.Select(gateway => gateway + "\n")), isSecret: false);
    }
}
