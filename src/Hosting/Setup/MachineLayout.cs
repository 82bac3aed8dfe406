using System.Text.Json.Nodes;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>Where the files of a machine that has joined are. The node renews the certificates, so they lie beside its data.</summary>
/// <param name="isService">True if systemd runs the node, and reads its settings.</param>
internal sealed class MachineLayout(string directory, bool isService)
{
    public const string CertificatesName = "certificates";

    public string Root => directory;

    public bool IsService => isService;

    public string Certificates => Path.Combine(directory, CertificatesName);

    public CertificateFiles Files => CertificateFiles.Of(Path.Combine(Certificates, "node.pem"));

    public string AuthorityKey => Path.Combine(Certificates, CertificateFiles.AuthorityKeyFile);

    public string MembersFile => Path.Combine(Certificates, "hub.json");

    /// <summary>The successor of a revoked key, until the hub has signed it and all files are written.</summary>
    public string NextKey => $"{Files.Key}.next";

    public string NewestKey => File.Exists(NextKey) ? NextKey : Files.Key;

    /// <summary>Exists from before a change that needs a restart until that restart is made, or the operator is told.</summary>
    public string RestartMark => Path.Combine(Certificates, "restart-due");

    public static MachineLayout Choose(string? directory)
    {
        if (directory is not null)
        {
            return new(Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory)), isService: false);
        }

        if (SystemdHost.IsLinuxRoot)
        {
            return new(SystemdHost.StateDirectory, SystemdHost.IsRunning);
        }

        var home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
        return new(Path.GetFullPath(Path.Combine(home, "quicksilver-node")), isService: false);
    }

    /// <param name="login">See <see cref="AdminContext.FindLoginPath"/>.</param>
    public AdminContext AdministratorOf(string? login) => new(login ?? Path.Combine(Certificates, "login.json"));

    public string DataOf(string node) => Path.Combine(directory, node);

    /// <summary>A new file system has the folder lost+found.</summary>
    public static bool HasData(string data) =>
        Directory.Exists(data) && Directory.EnumerateFileSystemEntries(data).Any(entry => Path.GetFileName(entry) != "lost+found");

    /// <summary>Throws <see cref="SetupException"/> unless the node can take that data directory.</summary>
    /// <param name="present">Null for a new node.</param>
    public void RequireUsableData(string data, string? present)
    {
        string[] hidden = isService ? ["/home/", "/root/", "/tmp/", "/var/tmp/"] : [];
        if (!Path.IsPathFullyQualified(data) || hidden.Any(folder => $"{data}/".StartsWith(folder, StringComparison.Ordinal)))
        {
            throw new SetupException("DataDirectory must be a full path. A service cannot use one in /home, /root, /tmp or /var/tmp.");
        }

        // The service's user becomes the owner of all that is in it.
        if (data != present && HasData(data) && !Storage.DataDirectory.WasTaken(data) && !PreparedRestore.IsIn(data))
        {
            throw new SetupException($"{data} has files that are not those of a node. Set DataDirectory to a new folder.");
        }

        if (present is not null && HasData(present) && !HasData(data))
        {
            throw new SetupException($"The node has its data in {present}. Stop it, move the data to {data}, and repeat this command.");
        }
    }

    public string SettingsOf(string node) => isService ? SystemdHost.SettingsOf(node) : Path.Combine(directory, "settings.json");

    /// <summary>Null if the file is missing or corrupted.</summary>
    public KnownHub? FindHub()
    {
        try
        {
            return HubFile.Read(MembersFile).Current;
        }
        catch (ConfigurationException)
        {
            return null;
        }
    }

    /// <summary>By their keys below <c>Quicksilver</c>. Empty if the file is missing, or is that of another node.</summary>
    public Dictionary<string, string> ReadSettings(string node)
    {
        var path = SettingsOf(node);
        if (!File.Exists(path))
        {
            return new(StringComparer.OrdinalIgnoreCase);
        }

        var all = isService
            ? SystemdService.ReadSettings(path)
            : Microsoft.Extensions.Configuration.ConfigurationExtensions.AsEnumerable(SettingsFile.Read(path).Values);
        var settings = SettingsIn(all);
        return settings.GetValueOrDefault(KnownSettings.NodeId.Key, node) == node ? settings : new(settings.Comparer);
    }

    /// <summary>By their keys below <c>Quicksilver</c>.</summary>
    public static Dictionary<string, string> SettingsIn(IEnumerable<KeyValuePair<string, string?>> all)
    {
        const string Section = $"{Setting.Section}:";
        return all.Where(setting => setting.Value is not null && setting.Key.StartsWith(Section, StringComparison.OrdinalIgnoreCase))
            .ToDictionary(setting => setting.Key[Section.Length..], setting => setting.Value!, StringComparer.OrdinalIgnoreCase);
    }

    /// <summary>The text of a new settings file.</summary>
    public string FormatSettings(IReadOnlyDictionary<string, string> settings)
    {
        if (isService)
        {
            return SystemdService.FormatSettings(settings);
        }

        var section = new JsonObject(settings.Select(setting => KeyValuePair.Create(setting.Key, (JsonNode?)setting.Value)));
        return $"{new JsonObject { ["Quicksilver"] = section }}\n";
    }

    /// <summary>The text of the node's settings file, with these values. Null removes a setting.</summary>
    public string EditSettings(string node, IEnumerable<KeyValuePair<string, string?>> changed) => changed.Aggregate(
        ServiceUser.ReadAllText(SettingsOf(node)),
        (text, setting) => isService ? SettingsText.SetVariable(text, setting) : SettingsText.SetProperty(text, setting));
}
