using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Joining;

/// <summary>
/// Goal: a machine whose public address is not on its interfaces works with the commands of the guide. Method: two network namespaces.
/// The first translates its public address for the second, and cannot reach that address itself.
/// </summary>
public sealed class TranslatedAddressTests
{
    private const string Machines = """
        mkdir other; mkfifo id never; trap 'kill -9 $(jobs -p)' EXIT
        unshare --net sh -c 'echo $$ >id; exec cat never' & read -r other <id
        ip link set lo up; ip link add name v0 type veth peer name v1 netns $other; ip address add 192.168.5.10/24 dev v0; ip link set v0 up
        ip route add default via 192.168.5.11
        nft 'add table ip n; add chain ip n p { type nat hook prerouting priority 0; }'
        nft 'add rule ip n p ip daddr 203.0.113.7 dnat to 192.168.5.10'
        nsenter -n -t $other sh -ec 'ip link set lo up; ip address add 192.168.5.11/24 dev v1; ip link set v1 up'
        nsenter -n -t $other ip route add default via 192.168.5.10
        qs() { "$QS" "$@" --timeout 60; }

        ! "$NODE" init prod --address 192.168.5.99 --directory first 2>said; grep 'but 192.168.5.10.*NAT.*BehindNat' said; test ! -e first
        for address in 203.0.113.99 192.168.5.10; do HOME=$PWD/typo "$NODE" init prod --address $address --directory typo; done
        grep '"BehindNat": null' typo/settings.json
        "$NODE" init prod --address 203.0.113.7 --directory first
        "$NODE" --config first/settings.json >first.log 2>&1 &
        qs keyspace create flags
        qs invite --hub >token
        HOME=$PWD/other nsenter -n -t $other "$NODE" join token --address 192.168.5.11 --directory second
        nsenter -n -t $other "$NODE" --config second/settings.json 2>second.log > >(grep -m 1 'is ready' >ready) &
        until [ -s ready ]; do qs hub list >/dev/null; done

        qs put flags a written
        HOME=$PWD/other nsenter -n -t $other "$QS" put flags b written --timeout 60
        qs hub list | grep 203.0.113.7:32000
        qs status | grep -c '^hub-' | grep 2
        echo finished
        """;

    [Fact]
    public async Task A_hub_forms_with_a_member_behind_address_translation()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, $"This needs {Needs.Root}.");
        Needs.Program("nft", "nftables");
        Needs.Program("ip", "iproute2");
        using var home = new TempDirectory();
        Dictionary<string, string> variables = new(HostPrograms.Runtime)
        {
            ["HOME"] = home.Path, ["QUICKSILVER_LOGIN"] = "", ["XDG_CONFIG_HOME"] = "",
            ["NODE"] = HostPrograms.Node, ["QS"] = HostPrograms.Qs,
        };

        await using var shell = ChildProcess.StartFile("unshare", ["--net", "bash", "-ec", Machines], variables, home.Path);
        await shell.WaitAsync(TestContext.Current.CancellationToken, 3 * Eventually.Deadline);

        var logs = Directory.GetFiles(home.Path, "*.log").Select(File.ReadAllText);
        Assert.True(shell.Output.Trim().EndsWith("finished", StringComparison.Ordinal), shell.Output + shell.Errors + string.Concat(logs));
    }
}
