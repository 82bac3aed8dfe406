namespace Quicksilver.Processes.Tests.Joining;

/// <summary>
/// Goal: qs on a hub machine follows the members. Method: the first machine, whose setup knew only itself, leaves a hub of three.
/// </summary>
public sealed class ChangingMembersTests
{
    private const string First = "10.0.0.1", Second = "10.0.0.2", Third = "10.0.0.3", Context = ".config/quicksilver/admin";

    [Fact]
    public async Task Qs_finds_the_present_members_and_does_not_miss_those_of_its_setup()
    {
        await using var machines = new Machines(network: 211);
        await machines.RunAsync(First, $"quicksilver init prod --address {First}");
        await machines.JoinAsync(Second, "--hub", at: First);
        await machines.JoinAsync(Third, "--hub", at: First);
        await machines.SeeAsync(First, "grep hub-2 node/certificates/hub.json", found => found.Code == 0);
        await machines.SeeAsync(Second, "qs hub remove hub-0 --force", removed => removed.Code == 0);
        await machines.KillAsync(First);

        // Without the revocation, the administrator of the first machine still works.
        await machines.SeeAsync(Second, "qs certificates revoke hub-0 --undo", undone => undone.Code == 0);

        await machines.SeeAsync(First, "qs status", status => status.Code == 0);

        // Version 0.6 did not note where the node's files are. The first machine has seen the members by now, and the second has not.
        await machines.RunAsync(First, $"rm {Context}/members-file; qs keyspace create flags");
        await machines.SeeAsync(Second, $"rm -f {Context}/members*; qs verify", verified => verified.Code == 0);

        var named = await machines.TryAsync(Second, $"qs status -g {Second}:30000 -g {First}:30000");
        Assert.Equal(6, named.Code);
    }
}
