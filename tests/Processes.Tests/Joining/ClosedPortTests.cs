using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Joining;

/// <summary>
/// Goal: whichever port a firewall drops, the operator reads its endpoint. Method: <see cref="NamedMachines"/>. All ports that a join
/// needs are closed at first, and each is opened when it has been named.
/// </summary>
public sealed class ClosedPortTests
{
    private const string Status = "qs status 2>&1 || true";

    [Fact(Explicit = true)]
    public async Task A_joining_machine_names_each_closed_port_in_turn()
    {
        await using var machines = await NamedMachines.CreateAsync();
        machines.SetHosts("a b e", "127.0.0.2 a.test", "127.0.0.3 b.test", "127.0.0.5 e.test");
        await machines.RunAsync("a", NamedMachines.Setup("a", "init prod"));
        machines.Boot("a");
        await machines.SeeAsync("a", "qs invite --hub > ../hub; qs invite --region eu > ../eu");

        // In the order in which a join needs them. No node calls the HTTP port of a machine that joins.
        (string Host, int Port, Func<int, Task> See)[] ports =
        [
            ("127.0.0.2", Host.HttpPort, SeeJoinAsync),
            ("127.0.0.2", Host.RaftPort, port => BootAndSeeAsync("b", "hub", $"a.test:{port}")),
            ("127.0.0.2", Host.GatewayPort,
                port => Task.WhenAll(SeeNodeAsync("b", $"127.0.0.2:{port}"), BootAndSeeAsync("e", "eu", $"127.0.0.2:{port}"))),
            ("127.0.0.3", Host.RaftPort, port => SeeEverywhereAsync($"Raft port of hub-1 at b.test:{port}")),
            ("127.0.0.3", Host.GatewayPort, port => machines.SeeAsync("a", Status, $"gateway port of hub-1 (127.0.0.3:{port}")),
        ];
        for (var i = 0; i < ports.Length; i++)
        {
            var rules = string.Concat(ports[i..].Select(port => $"; add rule ip f i ip daddr {port.Host} tcp dport {port.Port} drop"));
            await machines.RunAsync(
                "a", $"nft 'add table ip f; flush table ip f; add chain ip f i {{ type filter hook input priority 0; }}{rules}'");
            await ports[i].See(ports[i].Port);
        }

        async Task SeeJoinAsync(int port)
        {
            await using var join = machines.Start("b", $"exec {NamedMachines.Setup("b", "join ../hub")}");
            await NamedMachines.SeeAsync(join, $"a.test:{port}");
        }

        async Task BootAndSeeAsync(string machine, string token, string endpoint)
        {
            await machines.RunAsync(machine, NamedMachines.Setup(machine, $"join ../{token}"));
            machines.Boot(machine);
            await SeeNodeAsync(machine, endpoint);
        }

        async Task SeeNodeAsync(string machine, string endpoint)
        {
            await NamedMachines.SeeAsync(machines[machine], endpoint);
            await machines.SeeReadinessAsync(machine, endpoint);
        }

        async Task SeeEverywhereAsync(string endpoint)
        {
            await SeeNodeAsync("b", endpoint);
            await machines.SeeAsync("a", Status, endpoint);
            await machines.SeeAsync("a", "qs hub list 2>&1", endpoint);
        }
    }
}
