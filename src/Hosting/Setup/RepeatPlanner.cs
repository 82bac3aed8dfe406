using System.Security.Cryptography.X509Certificates;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>Decides what differs on a machine that has been set up before. It uses the token only for what nothing else can do.</summary>
internal sealed class RepeatPlanner(
    SetupArguments arguments, MachineLayout layout, ObservedMachine machine, SetupReport report, TimeProvider time)
{
    private readonly RepeatAdvice _advice = new(arguments, layout, machine.Name);

    private string Name => machine.Name.Name.Value;

    private string Region => machine.Name.Region!.Value.Value;

    public async Task<WantedMachine> PlanAsync(Func<PlannedNode, Task> trial)
    {
        var token = FindToken();
        RequireSameNode(token);
        var node = new PlannedNode(arguments, layout, Region, Name);
        var hosts = CertificateHosts.Compare(CertificateFields.HostsOf(machine.Certificate), node);
        await trial(node);
        if (await new CloneCheck(machine, time).FindOriginalAsync(node, hosts) is { } original)
        {
            throw _advice.IsClone(original, node.DataDirectory);
        }

        var wanted = new WantedMachine(machine.Name, node) { NeedsRestart = hosts.HasMoved || !machine.HasKey };
        var problem = machine.FindCertificateProblem(time.GetUtcNow());
        if (node.IsHub)
        {
            (wanted, problem) = PlanMember(wanted, hosts, isUsable: problem is null);
        }

        var chain = wanted.Certificate is null ? machine.Chain : Pem.RequireCertificates(wanted.Certificate);
        var probe = new HubProbe(machine, problem is null ? WithKey(chain) : null, time);

        // What the old hub says does not matter to the member that is about to replace it.
        var isRestoring = arguments.IsInit && PreparedRestore.IsIn(node.DataDirectory);
        var standing = new MachineStanding(machine, token, isRestoring ? [] : await probe.AskAllAsync(node.LocalHttp, token));
        standing.RequireMayStay(_advice);
        if (FindNeed(standing, problem, hosts) is { } need)
        {
            return await JoinAgainAsync(wanted, hosts, need, standing.IsTokenOfOtherAuthority);
        }

        if (!isRestoring && standing.Unchecked is { } warning)
        {
            report.AddWarning(warning);
        }

        if (node.IsHub && machine.Members.Count == 1)
        {
            new FormedMark(layout.MembersFile).RequireData(node.DataDirectory);
        }

        if (node.IsHub && standing.PendingApproval is { } approved && !node.IsAt(approved))
        {
            return wanted with { ApprovingGateways = [.. standing.Members!.Select(member => member.Gateway)], NeedsRestart = true };
        }

        if (node.IsHub)
        {
            return wanted with { NextSteps = isRestoring ? null : FindMoveAdvice(node, standing) };
        }

        wanted = wanted with { Hub = standing.FindNewGateways() };
        if (standing.FindNewSigner() is not { } signer)
        {
            return wanted;
        }

        return await probe.TryRenewAsync(signer) is { } renewed
            ? wanted with { Certificate = renewed.Certificate, Authorities = renewed.Authorities }
            : await JoinAgainAsync(wanted, hosts, ("The hub signs with a new authority.", _advice.JoinAgain), hasOtherAuthority: false);
    }

    private JoinToken? FindToken()
    {
        try
        {
            return arguments.IsInit ? null : arguments.ReadToken();
        }
        catch (Exception e) when (e is SetupException or FormatException)
        {
            report.AddWarning("The token is missing or incomplete, so this command has used only the machine's own files.");
            return null;
        }
    }

    private void RequireSameNode(JoinToken? token)
    {
        if (arguments.IsInit && arguments.Subject != machine.Name.Cluster)
        {
            throw _advice.CannotBecome("of another cluster");
        }

        if ((arguments.IsInit ? Invitation.HubRegion : token?.Region) is { } region && region != Region)
        {
            throw _advice.CannotBecome($"of region {region}", $"To keep {Name}, run join with a token of its own region. ");
        }

        if (arguments.Name is { } name && name != Name)
        {
            throw _advice.CannotBecome($"named {name}");
        }
    }

    /// <summary>A hub machine signs its own certificate. The problem is not null if its files do not let it.</summary>
    private (WantedMachine Wanted, string? Problem) PlanMember(WantedMachine wanted, CertificateHosts hosts, bool isUsable)
    {
        var (node, now) = (wanted.Node, time.GetUtcNow());
        var setup = new AuthoritySetup(arguments, layout, machine.Name, time);
        setup.InstallSavedKey(report);
        if (node.HasNewRaftPort && machine.Hub is { } hub)
        {
            // A machine that knows other members must not forget them, or it would form a second hub with an empty disk.
            var members = hub.Members.Select(member => member.Name == Name ? node.Member : member);
            wanted = wanted with { Hub = hub with { Members = [.. members] }, NeedsRestart = true };
        }

        if (!machine.HasKey && File.Exists(layout.NextKey))
        {
            return (wanted, "The hub has not admitted the new key of this machine yet.");
        }

        try
        {
            using var authority = SigningAuthority.Read(layout.Files.Authorities);
            setup.WarnIfBackupHasAnother(node.DataDirectory, authority.KeyIdentifier, report);
            if (isUsable && !hosts.Differ && authority.HasSigned(machine.Certificate, now))
            {
                return (wanted, null);
            }

            using var key = KeyFile.ReadOrMake(layout.NewestKey);
            var signed = authority.Sign(
                machine.Name, key, hosts.All, now, node.CertificateLife, own: null, CertificateFields.RenewalMark,
                replaced: CertificateTerm.Of(machine.Certificate));
            return (wanted with { Certificate = signed }, null);
        }
        catch (CertificateException e) when (!arguments.IsInit)
        {
            return (wanted, e.Message);
        }
    }

    private X509Certificate2Collection WithKey(X509Certificate2Collection chain)
    {
        using var key = PeerCertificate.ReadPrivateKey(layout.NewestKey);
        return [Tls.WithUsableKey(Pem.WithKey(chain[0], key)), .. chain.Skip(1)];
    }

    /// <summary>Why the hub must admit this machine again; null if it need not.</summary>
    private (string Reason, string Advice)? FindNeed(MachineStanding standing, string? problem, CertificateHosts hosts)
    {
        if (standing.FindRejecter() is { } endpoint)
        {
            var ifRemoved = machine.Name.IsOfHub ? $"If {Name} was removed from the hub: {_advice.JoinAgain} If it is still a member: " : "";
            return (
                $"The node at {endpoint} rejects the certificate of this machine. Unless its clock or ca.pem is wrong, {Name} is revoked.",
                $"{ifRemoved}{CertificateAdvice.AfterRevocation(machine.Certificate, layout.Files.Certificate)}.");
        }

        if (machine.Hub is null)
        {
            return ($"{layout.MembersFile} does not list the hub's members.", "Copy the file from another node of the cluster.");
        }

        if ((standing.FindExclusion() ?? problem) is { } reason)
        {
            return (reason, _advice.JoinAgain);
        }

        return hosts.Differ && !machine.Name.IsOfHub
            ? ($"This machine needs a new certificate, for {string.Join(", ", hosts.All)}.", _advice.RepeatWithNewToken)
            : null;
    }

    private async Task<WantedMachine> JoinAgainAsync(
        WantedMachine wanted, CertificateHosts hosts, (string Reason, string Advice) need, bool hasOtherAuthority)
    {
        if (arguments.IsInit)
        {
            throw new SetupException($"{need.Reason} {need.Advice}");
        }

        MachineFiles files;
        try
        {
            files = await new TokenAdmission(arguments.ReadToken(), layout, report, time)
                .AskAsync(wanted.Node, Name, hosts.All, hasOtherAuthority);
        }
        catch (Exception e) when (e is SetupException or FormatException
            or QuicksilverException { Code: QuicksilverErrorCode.AccessDenied })
        {
            // A refusal that names a whole command knows more than this machine does.
            var advice = KnownTexts.NamesCommand(e.Message) ? "" : $" {need.Advice}";
            throw new SetupException($"{need.Reason} {e.Message.TrimEnd('.')}.{advice}");
        }
        catch (QuicksilverException e)
        {
            throw new SetupException($"{need.Reason} {e.Message} The token may be outdated. {need.Advice}", ExitCode.Error);
        }

        if (WantedMachine.NameIn(files) != machine.Name)
        {
            throw _advice.CannotBecome("of another cluster");
        }

        return WantedMachine.Of(wanted.Node, files) with
        {
            NeedsRestart = wanted.NeedsRestart || wanted.Node.IsHub || hasOtherAuthority,
            NextSteps = wanted.Node.IsHub && !layout.IsService ? "If the node ends with exit code 15, start it once more." : null,
        };
    }

    private string? FindMoveAdvice(PlannedNode node, MachineStanding standing) =>
        (standing.Members ?? machine.Members).FirstOrDefault(member => member.Name == Name) is { } listed && !node.IsAt(listed.Raft)
            ? $"The hub has {Name} at {listed.Raft}. When the node runs with its new settings, run "
                + $"'qs hub move --gateway {(node.IsTranslated ? node.LocalGateway : node.Member.Gateway)}' on this machine. "
                + "Never do that on a clone of a hub that still runs."
            : null;
}
