namespace Quicksilver.Processes.Tests.Joining;

/// <summary>
/// Goal: machines that were set up with names need no command when the names change. Method: <see cref="NamedMachines"/>.
/// </summary>
[Trait(Testing.Tier.Name, Testing.Tier.Proof)]
public sealed class MachineNameTests
{
    [Fact(Explicit = true)]
    public async Task A_cluster_follows_names_that_are_late_moved_hidden_or_unknown()
    {
        // The replica has Debian's line for its own name. It listens on all addresses, so it needs its own ports here.
        const string Ports = "--Quicksilver:Ports:Gateway=30001 --Quicksilver:Ports:Silo=11112 --Quicksilver:Ports:Http=8081";
        await using var machines = await NamedMachines.CreateAsync();
        Point("127.0.0.2 a.test");
        await machines.RunAsync("a", NamedMachines.Setup("a", "init prod"));
        machines.Boot("a");
        await machines.SeeAsync("a", "qs invite --region eu > ../token");
        await machines.RunAsync("e", NamedMachines.Setup("e", $"join ../token {Ports}"));
        machines.Boot("e");
        await WriteThroughRegionAsync("first");

        await machines.StopAsync("a");
        Point("");
        machines.Boot("a");
        await NamedMachines.SeeAsync(machines["a"], "Waiting for the name a.test");
        await machines.StopAsync("a");
        machines.Boot("a");
        await NamedMachines.SeeAsync(machines["a"], "Waiting for the name a.test");
        Point("127.0.0.3 a.test");
        await WriteThroughRegionAsync("moved");
        await machines.SeeAsync("e", "cat node/certificates/hub.json", "127.0.0.3:30000");

        await machines.StopAsync("e");
        machines.SetHosts("e", "127.0.1.1 e.test");
        machines.Boot("e");
        await WriteThroughRegionAsync("unresolved");
        await machines.SeeAsync("a", "qs status", "eu-0");

        void Point(string hub)
        {
            machines.SetHosts("a", hub, "127.0.0.5 e.test");
            machines.SetHosts("e", hub, "127.0.1.1 e.test");
        }

        Task WriteThroughRegionAsync(string keyspace) => machines.RunAsync(
            "a", $"qs keyspace create {keyspace} --gateway e.test:30001 --certificate .config/quicksilver/admin/admin.pem");
    }
}
