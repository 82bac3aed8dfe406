using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Writes those files of a <see cref="WantedMachine"/> that differ, in an order that lets a repeat continue after any interruption.
/// Invariant: <see cref="MachineLayout.RestartMark"/> exists before any change that a running node would not notice.
/// </summary>
internal sealed class MachineWriter(MachineLayout layout, SetupReport report, TimeProvider time)
{
    /// <summary>Whether a running node would not notice what <see cref="WriteNode"/> changes.</summary>
    public bool NeedsRestart(WantedMachine wanted) =>
        wanted.NeedsRestart || wanted.Node.FindNewSettingsText(wanted.Life) is not null || File.Exists(layout.NextKey);

    /// <param name="isNew">True if the machine has no certificate yet.</param>
    public void WriteNode(WantedMachine wanted, bool isNew)
    {
        var settings = wanted.Node.FindNewSettingsText(wanted.Life);
        var key = File.Exists(layout.NextKey) ? ServiceUser.ReadAllText(layout.NextKey) : null;
        if (isNew ? layout.IsService : NeedsRestart(wanted))
        {
            PrivateFiles.Replace(layout.RestartMark, "", isSecret: false);
        }

        if (wanted.Hub is { } hub && !HubFile.AreSame(hub, layout.FindHub()))
        {
            HubFile.Write(layout.MembersFile, hub);
            report.AddChange("hub members");
        }

        WriteAuthority(wanted);

        // A machine with a certificate counts as set up, so its first one is last. After that, the settings are last, because they
        // have the old address that must leave the certificate.
        var settingsFile = layout.SettingsOf(wanted.Name.Name.Value);
        ServiceUser.Use(settingsFile, () => Directory.CreateDirectory(Path.GetDirectoryName(settingsFile)!));
        Write("settings", settingsFile, isNew ? settings : null, isSecret: true);
        Write("certificate", layout.Files.Certificate, wanted.Certificate, isSecret: false);
        Write("key", layout.Files.Key, key, isSecret: true);
        Write("settings", settingsFile, settings, isSecret: true);
    }

    private void WriteAuthority(WantedMachine wanted)
    {
        if (wanted.AuthorityKey is not null && File.Exists(layout.AuthorityKey) && ServiceUser.ReadAllText(layout.AuthorityKey) is var former
            && former.Trim() != wanted.AuthorityKey.Trim())
        {
            // It may be the last copy.
            Write("authority", $"{layout.AuthorityKey}.old-{KeyId.Of(former)}", former, isSecret: true);
        }

        Write("authority", layout.Files.Authorities, wanted.Authorities, isSecret: false);
        Write("authority", layout.AuthorityKey, wanted.AuthorityKey, isSecret: true);
    }

    /// <summary>
    /// Each hub machine has an administrator, so none is lost with the first machine. It lasts as the authority beside it does.
    /// </summary>
    /// <param name="login">See <see cref="AdminContext.FindLoginPath"/>.</param>
    public void WriteAdministrator(WantedMachine wanted, string? login)
    {
        const string What = "files of qs";
        var usual = layout.AdministratorOf(login);
        var isOfOtherNode = usual.Gateways is not [] && !usual.MembersFiles.Contains(layout.MembersFile);
        if (isOfOtherNode && (PreparedRestore.IsCopyIn(wanted.Node.DataDirectory) || layout.AdministratorOf(null).Gateways is not []))
        {
            // A drill on a hub machine must not send the commands and the backups of that machine to the copy.
            (login, isOfOtherNode) = (null, false);
        }

        var context = layout.AdministratorOf(login);
        var (files, own) = (CertificateFiles.Of(context.Certificate), wanted.Node.Member with { Gateway = wanted.Node.LocalGateway });
        if (File.Exists(layout.NextKey) && File.Exists(files.Key))
        {
            // This key was exposed together with the revoked one.
            ServiceUser.Delete(files.Key);
        }

        var old = PeerCertificate.FindAll(files.Certificate).FirstOrDefault();
        using var authority = SigningAuthority.Read(layout.Files.Authorities);
        var authorities = HubSigner.ReadAuthorities(layout.Files.Authorities);
        var kept = IsUsable(files, authority) ? ServiceUser.ReadAllText(files.Certificate) : null;
        var gateways = HubFile.Read(layout.MembersFile).Current.Members.Where(member => member.Name != own.Name)
            .Select(member => member.ByName().Gateway).Prepend(own.Gateway).Distinct().ToList();

        var isSwitched = isOfOtherNode && !gateways.Intersect(context.Gateways).Any();
        if (isSwitched)
        {
            report.AddWarning($"The commands of this user now go to {own.Gateway}, and no longer to {context.Gateways[0]}. "
                + "To change that back, repeat the init or join of that other node.");
        }

        // The certificate ends with the node's key. If several nodes share it, it stays with one of them until qs is switched.
        var machineKey = KeyId.Of(PeerCertificate.ReadAll(layout.Files.Certificate)[0]);
        if (old is not null && CertificateFields.FindSource(old) is var source && source != machineKey
            && (source is null || !isOfOtherNode || isSwitched))
        {
            kept = null;
        }

        // qs follows the members by itself, so only a change of this machine is a reason to write the list again.
        if (kept is null || context.Gateways is [] || isSwitched
            || (File.Exists(layout.RestartMark) && gateways.Except(context.Gateways).Any()))
        {
            var admin = new PeerName(wanted.Name.Cluster, null, NodeId.Parse("admin"));
            CertificateTerm? replaced = old is null ? null : CertificateTerm.Of(old);
            context.Save(
                key => kept ?? authority.Sign(
                    admin, key, [], time.GetUtcNow(), CertificateAuthority.AuthorityLife, own: null,
                    CertificateFields.SourceMark + machineKey, replaced: replaced),
                authorities, gateways);
            report.AddChange(What);
        }

        context.Follow(layout.MembersFile);
        Write(What, files.Authorities, authorities, isSecret: false);
        report.Say(login is null
            ? "To administer the cluster, pass these options to qs: "
                + $"--certificate {Shell.Word(context.Certificate)} --gateway {own.Gateway}"
            : $"On this machine, when {Environment.UserName} runs qs, it uses the administrator's certificate in {context.Directory}.");
    }

    /// <summary>After all files are written.</summary>
    public void Complete() => ServiceUser.Delete(layout.NextKey);

    private bool IsUsable(CertificateFiles files, SigningAuthority authority)
    {
        try
        {
            var now = time.GetUtcNow();
            return authority.HasSigned(PeerCertificate.Load(files with { Authorities = layout.Files.Authorities }, now).Own, now);
        }
        catch (CertificateException)
        {
            return false;
        }
    }

    private void Write(string what, string path, string? text, bool isSecret)
    {
        if (text is not null && !(File.Exists(path) && ServiceUser.ReadAllText(path) == text))
        {
            PrivateFiles.Replace(path, text, isSecret);
            report.AddChange(what);
        }
    }
}
