using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Core;

/// <summary>
/// Tells from a certificate how it is renewed. Each answer is one or more sentences, without the last full stop. Only commands are in
/// single quotes, in the order in which they are run.
/// </summary>
internal static class CertificateAdvice
{
    private const string OperatorLog = "'kubectl logs -l app.kubernetes.io/name=quicksilver-operator'";

    /// <param name="path">The certificate's file; null if it is on another machine.</param>
    public static string AfterExpiry(X509Certificate2 certificate, string? path)
    {
        var held = new HeldCertificate(certificate, path);
        return AuthorityFirst(held) + held.Origin switch
        {
            CertificateOrigin.HubMachine => $"Run {Init(held)} on the machine of {held.Name}{HowToSetUp(held)}",
            CertificateOrigin.Administrator => $"Run {Init(held)} on the hub machine that has made it{HowToSetUp(held)}",
            CertificateOrigin.Token => InviteAndJoin(held, ""),
            CertificateOrigin.Credentials =>
                JoinWith(held, held.FindNote(CertificateNotes.Credentials) ?? $"{held.Region ?? held.Name}.key"),
            CertificateOrigin.Operator or CertificateOrigin.JoinedOperator =>
                $"The operator of the chart renews it. Run {OperatorLog} in the namespace of the release to see why it has not",
            CertificateOrigin.OutsideTool => $"Renew {held.Path ?? "it"} with the tool that made it, such as cert-manager",
            _ => RenewByHand(held, withNewKey: false),
        };
    }

    /// <summary>For a certificate that ends soon. A node that should have renewed it needs the cause removed, and no command.</summary>
    /// <inheritdoc cref="AfterExpiry"/>
    public static string BeforeExpiry(X509Certificate2 certificate, string? path) =>
        new HeldCertificate(certificate, path) is { Origin: CertificateOrigin.HubMachine or CertificateOrigin.Token } held
            ? $"{AuthorityFirst(held)}The node renews its certificate by itself. If that fails, the log of {held.Name} says why"
            : AfterExpiry(certificate, path);

    /// <inheritdoc cref="AfterExpiry"/>
    public static string AfterRevocation(X509Certificate2 certificate, string? path)
    {
        var held = new HeldCertificate(certificate, path);
        var credentials = $"{held.Region ?? held.Name}-new.key";
        return held.Origin switch
        {
            CertificateOrigin.HubMachine when held.IsBesideAuthority =>
                $"{RenewByHand(held, withNewKey: true)}. {AfterNewKey(held)}. "
                + "If the machine was in other hands, also replace the authority (docs/security.md)",
            CertificateOrigin.HubMachine => AfterRevocationOfMachine(held.Name, PeerName.HubRegion, hasToken: true),
            CertificateOrigin.Administrator =>
                $"Run 'rm {AdminKey(held)}' and {Init(held)} "
                + $"on the hub machine that has made it{HowToSetUp(held)}",
            CertificateOrigin.Token => InviteAndJoin(held, $" --replace {held.Name}"),
            CertificateOrigin.Credentials => $"{NewCredentials(held.Principal, credentials)}. {JoinWith(held, credentials)}",
            CertificateOrigin.Operator when held.Region is not null && held.Name.LastIndexOf('-') is > 0 and var ordinal =>
                $"Run 'kubectl delete secret {held.Name[..ordinal]}-certificates' in the namespace of the release. "
                + "The operator then makes a new key",
            CertificateOrigin.Operator => "Delete the Secret that has it. The operator of the chart then makes a new key",
            CertificateOrigin.JoinedOperator =>
                $"{NewCredentials(held.Principal, credentials)}. Make that file the only one in the Secret of tls.credentialsSecret",
            CertificateOrigin.OutsideTool =>
                $"Make {held.Path ?? "it"} again with a new key, with the tool that made it, such as cert-manager",
            _ => RenewByHand(held, withNewKey: true),
        };
    }

    /// <summary>The administrator's certificate of a hub machine ends with the old key of its node.</summary>
    public static string AfterNewKey(HeldCertificate held) =>
        $"Run {Init(held)} on the machine of {held.Name}{HowToSetUp(held)}, so that its administrator gets a new certificate too";

    /// <summary>For a caller that has only the row of a machine.</summary>
    /// <param name="hasToken">False if the machine has joined with credentials.</param>
    public static string AfterRevocationOfMachine(string name, string region, bool hasToken)
    {
        if (!hasToken)
        {
            return $"{NewCredentials($"{CertificateRow.Regions}.{region}", $"{region}-new.key")}. "
                + $"Run 'qs certificates join {name} --credentials {region}-new.key' on the machine of {name}, "
                + "with the --gateway and --directory of its first join";
        }

        var invite = region == PeerName.HubRegion
            ? $"Run 'qs hub remove {name}' on another hub machine, if {name} is still a member. Run 'qs invite --hub' there"
            : $"Run 'qs invite --region {region} --replace {name}' on a hub machine";
        return $"{invite}, and the command that it prints on the machine of {name}, with its --directory if it was set up with one";
    }

    /// <summary>For a machine of <c>quicksilver init</c> or <c>join</c> whose files cannot be used for another reason.</summary>
    public static string ForMachine(string path) => PeerCertificate.FindAll(path) is [var certificate, ..]
        ? $"This machine can also get new files. {AfterExpiry(certificate, path)}"
        : "To get new files, move that file away. Then repeat the command that set this machine up, with a new token if it had one";

    /// <summary>How an authority that ends is renewed.</summary>
    public static string ForAuthority(X509Certificate2 authority, string file)
    {
        if (!CertificateFields.CanRenewItself(authority) || Path.GetFileName(file) != CertificateFiles.AuthorityFile)
        {
            return "Renew the authority with the tool that made it";
        }

        var directory = Path.GetDirectoryName(Path.GetFullPath(file))!;
        var command = File.Exists(Path.Combine(directory, CertificateFiles.AuthorityKeyFile))
            ? $"'qs certificates renew ca --directory {Shell.Word(directory)}'"
            : "'qs certificates renew ca --directory .' in the directory that has ca.key";
        return $"Run {command}, and copy the new ca.pem to all nodes and applications";
    }

    /// <summary>No certificate outlasts its authority, so its own renewal alone would not help.</summary>
    private static string AuthorityFirst(HeldCertificate held) =>
        held.Origin is not (CertificateOrigin.Operator or CertificateOrigin.JoinedOperator) && held.FindEndingAuthority() is { } authority
            ? $"Its authority must be renewed first. {ForAuthority(authority, held.AuthorityFile!)}. "
            : "";

    private static string AdminKey(HeldCertificate held) =>
        Path.ChangeExtension(held.Path, ".key") is { } key ? Shell.Word(key) : "~/.config/quicksilver/admin/admin.key";

    private static string Init(HeldCertificate held) => $"'quicksilver init {held.Cluster}{DirectoryOption(held)}'";

    private static string InviteAndJoin(HeldCertificate held, string options) =>
        $"Run 'qs invite --region {held.Region}{options}' on a hub machine. With the token that it prints, "
        + $"run 'quicksilver join TOKEN{DirectoryOption(held)}' on the machine of {held.Name}{HowToSetUp(held)}";

    private static string DirectoryOption(HeldCertificate held) =>
        held is { MachineDirectory: { } directory, IsOfService: false } ? $" --directory {Shell.Word(directory)}" : "";

    private static string HowToSetUp(HeldCertificate held) => held switch
    {
        { MachineDirectory: null } => ", with its --directory if it was set up with one",
        { IsOfService: true } => ", as root",
        _ => "",
    };

    private static string NewCredentials(string principal, string file) =>
        $"Run 'qs access key {principal} --output {file}' as the administrator";

    private static string JoinWith(HeldCertificate held, string credentials)
    {
        var (gateway, isInPlace) = (held.FindNote(CertificateNotes.Gateway), Path.GetFileName(held.Path) == $"{held.Name}.pem");
        var place = isInPlace ? $" --directory {Shell.Word(held.Directory!)}" : string.Concat(held.Hosts.Select(host => $" --host {Shell.Word(host)}"));
        return $"Run 'qs certificates join {held.Name} --credentials {Shell.Word(credentials)} --gateway {Shell.Word(gateway ?? "HUB:8080")}{place}' "
            + $"on the machine of {held.Name}"
            + (gateway is null ? ", with the file of its credentials and the address of a hub member" : "")
            + (isInPlace ? "" : $". Copy the new files over {held.Path ?? "its certificate"} and its key");
    }

    private static string RenewByHand(HeldCertificate held, bool withNewKey)
    {
        var option = withNewKey ? " --new-key" : "";
        if (held.IsBesideAuthority && Path.GetExtension(held.Path) == ".pem")
        {
            var name = Shell.Word(Path.GetFileNameWithoutExtension(held.Path)!);
            return $"Run 'qs certificates renew {name}{option} --directory {Shell.Word(held.Directory!)}' on the machine of {held.Name}";
        }

        return $"Run 'qs certificates renew {held.Name}{option} --directory .' in the directory that has ca.key, "
            + $"and copy {held.Name}.pem from there over {held.Path ?? "the old file"}"
            + $", together with {held.Name}.key{(withNewKey ? "" : " if that is new")}"
            + (held.Origin == CertificateOrigin.ByHand ? "" : ". If qs certificates join has made it, repeat that command instead");
    }
}
