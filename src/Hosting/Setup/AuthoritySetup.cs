using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>Gives the first machine of a new or restored hub its authority. Throws <see cref="SetupException"/>.</summary>
internal sealed class AuthoritySetup(SetupArguments arguments, MachineLayout layout, PeerName name, TimeProvider time)
{
    private readonly RepeatAdvice _advice = new(arguments, layout, name);

    /// <param name="data">The node's data directory.</param>
    public void Make(string data)
    {
        if (File.Exists(layout.MembersFile)
            && HubFile.Read(layout.MembersFile).Current.Members.Any(member => member.Name != name.Name.Value))
        {
            throw new SetupException($"This machine has joined a hub, so init would make a second one. {_advice.JoinAgain}");
        }

        if (name.Name.Value == name.Cluster || name.Name.Value == MachineLayout.CertificatesName || name.Cluster == "admin")
        {
            throw new SetupException("The cluster and its first node need two different names, other than 'admin' and 'certificates'.");
        }

        if (!PreparedRestore.IsIn(data) && MachineLayout.HasData(data) != arguments.AuthorityKey is not null)
        {
            throw new SetupException(arguments.AuthorityKey is null
                ? $"{data} has data. For a restored hub, add --authority-key with the cluster's ca.key. "
                    + "For a new cluster, move the data away."
                : $"{data} has no data, so this would be another cluster. Run 'qs restore BACKUP {Shell.Word(data)}' first.");
        }

        var exists = File.Exists(layout.Files.Authorities);
        if (exists && CertificateAuthority.Open(layout.Certificates, time).Cluster != name.Cluster)
        {
            throw new SetupException($"{layout.Certificates} has the authority of another cluster. Move that folder away.");
        }

        CopySavedKey();
        if (!exists)
        {
            CertificateAuthority.Create(layout.Certificates, name.Cluster, time);
        }
    }

    /// <summary>For a repeat. The file of <c>--authority-key</c> may have been deleted since its first use.</summary>
    public void InstallSavedKey(SetupReport report)
    {
        if (arguments.AuthorityKey is { } file && !File.Exists(file) && File.Exists(layout.AuthorityKey))
        {
            report.AddWarning($"{file} does not exist, so this machine keeps its authority.");
        }
        else if (CopySavedKey())
        {
            report.AddChange("authority");
        }
    }

    /// <param name="issuer">The key identifier of this machine's authority.</param>
    public void WarnIfBackupHasAnother(string data, string issuer, SetupReport report)
    {
        if (PreparedRestore.Read(data) is not { IsCopy: false } backup)
        {
            return;
        }

        // A backup does not name an authority that was made by hand.
        var isNew = arguments.AuthorityKey is null && !File.Exists(layout.Files.Certificate);
        if (backup.Issuer.Length == 0 ? isNew : backup.Issuer != issuer)
        {
            var invitations = backup.Regions.DefaultIfEmpty("REGION").Select(region => $"'qs invite --region {region}'");
            report.AddWarning(
                "This hub has another authority than the hub of the backup, so the regions must join again. "
                + $"Run {string.Join(" and ", invitations)} on this machine, and the printed command on each machine of that region. "
                + $"Append {layout.Files.Authorities} to the credentials file of each application. "
                + "Make a new certificate for each dashboard and each application that has one.\n"
                + $"If you still have the old ca.key, use it instead: {_advice.UseOtherAuthority}");
        }
    }

    /// <summary>Returns true if it has written the key.</summary>
    private bool CopySavedKey()
    {
        if (arguments.AuthorityKey is null)
        {
            return false;
        }

        using var saved = TextFile.Parse(arguments.AuthorityKey, isStrict: false, Pem.ReadKey, open: ServiceUser.OpenRead);
        using var present = File.Exists(layout.AuthorityKey) ? PeerCertificate.ReadPrivateKey(layout.AuthorityKey) : null;
        var fits = present is not null
            ? present.ExportSubjectPublicKeyInfoPem() == saved.ExportSubjectPublicKeyInfoPem()
            : !File.Exists(layout.Files.Authorities)
                || PeerCertificate.ReadAll(layout.Files.Authorities).Any(authority => CertificateFields.IsOf(authority, saved));
        if (!fits)
        {
            throw new SetupException(
                $"{layout.Certificates} has another authority than --authority-key. To keep it, leave that option out. "
                + $"To change it on the only member of a restored hub, {_advice.UseOtherAuthority}");
        }

        if (present is null)
        {
            PrivateFiles.CreateDirectory(layout.Certificates);
            PrivateFiles.Replace(layout.AuthorityKey, saved.ExportPkcs8PrivateKeyPem() + "\n", isSecret: true);
        }

        return present is null;
    }
}
