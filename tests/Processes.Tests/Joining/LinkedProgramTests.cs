using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Joining;

/// <summary>
/// Goal: an upgrade that switches a link changes what the service starts. Method: <c>init</c> runs through a link, in namespaces with
/// their own system folders and a <c>systemctl</c> that does nothing. <see cref="SystemdTests"/> has the real systemd.
/// </summary>
public sealed class LinkedProgramTests
{
    private const string Node = "Quicksilver.Orleans.Silo";

    private const string Machine = $$"""
        ip link set lo up
        for folder in /run /srv /var/lib /var/log /usr/local/bin; do mount -t tmpfs -o mode=755 tmpfs $folder; done
        mkdir -p /run/{systemd/system,upper,work} /srv/first
        mount -t overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work overlay /etc
        mount --bind /bin/true "$(command -v systemctl)"
        mount --bind "$(dirname "$(realpath "$0")")" /srv/first
        ln -s first /srv/current
        ln -s /srv/current/{{Node}} /usr/local/bin/quicksilver
        cd /srv/current
        HOME=/run PATH=/usr/local/bin:$PATH exec "$1" init prod --address 127.0.0.2 2>&1
        """;

    [Theory]
    [InlineData($"./{Node}", $"/srv/current/{Node}")]
    [InlineData("quicksilver", "/usr/local/bin/quicksilver")]
    public async Task The_unit_names_the_link_and_not_its_target(string typed, string expected)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, $"This needs {Needs.Root}.");
        Needs.Program("systemctl", "systemd");
        Needs.Program("ip", "iproute2");
        var stop = TestContext.Current.CancellationToken;

        await using var init = ChildProcess.StartFile("unshare", ["--mount", "--net", "bash", "-ec", Machine, HostPrograms.Node, typed]);
        await init.WaitForOutputAsync("Started the service", stop);

        var unit = await File.ReadAllLinesAsync($"/proc/{init.Id}/root/etc/systemd/system/quicksilver@.service", stop);
        Assert.Equal($"ExecStart={expected}", Assert.Single(unit, line => line.StartsWith("ExecStart=", StringComparison.Ordinal)));
    }
}
