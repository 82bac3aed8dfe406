using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Decides what a machine should have, and gets a certificate if it needs one. It writes only new keys and a new authority, so a
/// refusal leaves a working node as it is.
/// </summary>
/// <param name="trial">Throws if the node would not start. It runs before a token is used or a file is written.</param>
internal sealed class SetupPlanner(
    SetupArguments arguments, MachineLayout layout, Func<PlannedNode, Task> trial, SetupReport report, TimeProvider time)
{
    /// <param name="machine">Null if it has not been set up.</param>
    public Task<WantedMachine> PlanAsync(ObservedMachine? machine)
    {
        if (machine is not null)
        {
            return new RepeatPlanner(arguments, layout, machine, report, time).PlanAsync(trial);
        }

        return arguments.IsInit ? PlanFirstMemberAsync() : PlanFirstJoinAsync();
    }

    private async Task<WantedMachine> PlanFirstMemberAsync()
    {
        var name = new PeerName(arguments.Subject, RegionName.Parse(Invitation.HubRegion), NodeId.Parse(arguments.Name ?? "hub-0"));
        var node = new PlannedNode(arguments, layout, Invitation.HubRegion, name.Name.Value);
        await trial(node);
        var setup = new AuthoritySetup(arguments, layout, name, time);
        setup.Make(node.DataDirectory);
        using var authority = SigningAuthority.Read(layout.Files.Authorities);
        setup.WarnIfBackupHasAnother(node.DataDirectory, authority.KeyIdentifier, report);
        using var key = KeyFile.ReadOrMake(layout.NewestKey);
        var advice = new RepeatAdvice(arguments, layout, name);
        return new(name, node)
        {
            Certificate = authority.Sign(
                name, key, node.Hosts, time.GetUtcNow(), node.CertificateLife, own: null, CertificateFields.RenewalMark),
            Hub = new([node.Member]),
            NextSteps = (MachineLayout.HasData(node.DataDirectory) ? "" : advice.AfterNewCluster) + advice.AfterFirstInit,
        };
    }

    private async Task<WantedMachine> PlanFirstJoinAsync()
    {
        var token = arguments.ReadToken();
        if (File.Exists(layout.AuthorityKey) && !PeerCertificate.ReadAll(layout.Files.Authorities).Any(token.Trusts))
        {
            throw new SetupException($"{layout.Certificates} has the authority of another cluster. Move that folder away.");
        }

        var node = new PlannedNode(arguments, layout, token.Region, arguments.Name);
        await trial(node);
        var files = await new TokenAdmission(token, layout, report, time).AskAsync(node, arguments.Name, node.Hosts);

        // The machine may still have settings for the name that the hub has chosen.
        return WantedMachine.Of(new(arguments, layout, token.Region, WantedMachine.NameIn(files).Name.Value), files);
    }
}
