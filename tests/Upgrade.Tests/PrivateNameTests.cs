using Quicksilver.Cluster.Tests.Joining;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: a region of either version works with a hub whose name only the hub knows. Method: <see cref="NamedMachines"/>.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class PrivateNameTests
{
    [Fact(Explicit = true)]
    public async Task A_region_joins_upgrades_and_goes_back_without_the_name_of_the_hub()
    {
        const string InRegion = "--gateway 127.0.0.5:30000 --certificate .config/quicksilver/admin/admin.pem";
        using var released = new ReleasedBuild("07-626ad589");
        var old = released.PathOf("Quicksilver.Orleans.Silo");
        await using var machines = await NamedMachines.CreateAsync();
        machines.SetHosts("a", "127.0.0.2 a.test");
        machines.SetHosts("e f", "127.0.0.5 e.test", "127.0.0.6 f.test");
        await machines.RunAsync("a", NamedMachines.Setup("a", "init prod"));
        machines.Boot("a");
        await machines.SeeAsync("a", "qs invite --region eu > ../token");
        await machines.RunAsync("e", $"NODE='{old}'; {NamedMachines.Setup("e", "join ../token")}");
        await machines.RunAsync("f", NamedMachines.Setup("f", "join ../token"));
        var repeated = await machines.RunAsync("f", NamedMachines.Setup("f", "join ../token 2>&1"));
        Assert.Contains("Nothing was changed.", repeated, StringComparison.Ordinal);
        Assert.DoesNotContain("Could not check", repeated, StringComparison.Ordinal);

        // In the region, the name now means another machine.
        machines.SetHosts("e", "127.0.0.5 e.test", "127.0.0.9 a.test");
        machines.Boot("e");
        await machines.SeeAsync("e", "cat node/certificates/hub.json", "\"host\":\"a.test\"");
        await machines.RunAsync("a", $"qs keyspace create upgraded {InRegion}");
        await machines.RunAsync("a", $"qs replication source 127.0.0.2:30000 --node eu-0 {InRegion}");

        await machines.StopAsync("e");
        machines.Boot("e", old);
        await machines.RunAsync("a", $"qs keyspace create back {InRegion}");
    }
}
