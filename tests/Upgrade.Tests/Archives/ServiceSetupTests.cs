using System.Text.RegularExpressions;
using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Upgrade.Tests.Archives;

/// <summary>
/// Goal: setup refuses what the service could not start with, before it changes anything, and the service behaves as operators expect.
/// Method: one machine with real systemd goes from its first <c>init</c> to its removal.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class ServiceSetupTests
{
    private const string Init = "sudo quicksilver init prod";
    private const string FromArchive = "sudo archive/quicksilver init prod --address 10.0.0.1";
    private const string Settings = "/etc/quicksilver/hub-0.env";
    private const string DropIns = "/etc/systemd/system/quicksilver@.service.d";
    private const string Log = "sudo journalctl -u quicksilver@hub-0 -o cat";

    /// <summary>The process of the node, and all that setup could write.</summary>
    private const string State = """
        sudo systemctl show -P MainPID quicksilver@hub-0; ls /run/systemd/system /srv /mnt
        find /etc/quicksilver /etc/systemd/system /var/lib/quicksilver/certificates -type f ! -name 'hub.json*' -exec sha256sum {} + || true
        """;

    [Fact]
    public async Task A_machine_goes_from_its_first_mistake_to_its_removal()
    {
        await using var network = await SystemdMachine.StartNetworkAsync();
        await using var machine = await SystemdMachine.BootWithProgramsAsync(network.Id, HostPrograms.Node);
        await machine.RunAsync("sudo umask 022; mkdir -p /mnt/disk /srv/disk; mount --bind /srv/disk /mnt/disk; mkdir -m 700 /mnt/closed");
        await AssertRefusedAsync(machine, $"{FromArchive} --Quicksilver:DataDirectory=/mnt/closed/a/data", "quicksilver cannot write in");
        Assert.Equal("", await machine.RunAsync("sudo ls -A /mnt/closed; ls /var/lib | grep quicksilver || true"));
        await machine.RunAsync($"{FromArchive} --Quicksilver:DataDirectory=/mnt/disk/hub-0");

        await AssertAdviceAndVersionsAsync(machine);
        await AssertMistakesAreRefusedAsync(machine);
        await AssertSettingsChangeAsync(machine);
        await AssertRestoreOnAnotherDiskAsync(machine);
        await AssertRemovalAsync(machine);
    }

    [Fact(Explicit = true)]
    public async Task A_member_that_the_hub_needs_keeps_its_process_and_its_files()
    {
        await using var network = await SystemdMachine.StartNetworkAsync();
        await using var machine = await SystemdMachine.BootWithProgramsAsync(network.Id, HostPrograms.Node);
        await machine.RunAsync(FromArchive);
        foreach (var number in Enumerable.Range(1, 2))
        {
            await machine.RunAsync($"""
                sudo qs invite --hub --timeout 60 >/root/token
                QUICKSILVER_LOGIN=off quicksilver join /root/token --address 10.0.1.{number} --directory /root/{number}
                systemd-run -u member-{number} /usr/bin/quicksilver --config /root/{number}/settings.json
                """);
            await machine.SeeAsync($"sudo journalctl -u member-{number} | grep 'is ready'");
        }

        await machine.RunAsync("sudo systemctl stop member-2; qs keyspace create flags --timeout 60");
        foreach (var option in "--address=10.0.0.9 --raft-port=32001 --Quicksilver:Ports:Http=8443".Split(' '))
        {
            await AssertRefusedAsync(machine, $"{Init} {option}", "a restart of hub-0 would stop all writes");
        }

        await AssertRefusedAsync(machine, "sudo quicksilver uninstall", "the removal of hub-0 would stop all writes");
    }

    private static async Task AssertAdviceAndVersionsAsync(SystemdMachine machine)
    {
        Assert.Matches("runs hub-0 of a secured cluster.*with sudo", (await machine.TryAsync("qs status")).Errors);

        // With a certificate and without a gateway, qs uses the machine's node.
        await machine.RunAsync("sudo qs keyspace create flags --certificate /root/.config/quicksilver/admin/admin.pem --timeout 60");
        var version = await machine.RunAsync("quicksilver --version");
        Assert.Matches(@"^\d+\.\d+\.\d+\+[0-9a-f]{8}$", version);
        Assert.Matches(@"^\d+\.\d+\.\d+\+[0-9a-f]{8}$", await machine.RunAsync("qs --version"));
        var status = await machine.TryAsync("sudo qs status --timeout 60");
        Assert.Contains(version, status.Success(), StringComparison.Ordinal);
        Assert.Contains("knows of a backup", status.Errors, StringComparison.Ordinal);
        var metrics = await machine.RunAsync("""
            sudo cd /root/.config/quicksilver/admin
            curl -sf --cacert ca.pem -E admin.pem --key admin.key https://10.0.0.1:8080/metrics | grep ^quicksilver_build_info
            """);
        Assert.Matches($"version=\"{Regex.Escape(version)}\".* 1", metrics);
        await machine.RunAsync("sudo qs put flags old kept --timeout 60; qs backup /srv/backup --timeout 60");
        Assert.Equal("", (await machine.TryAsync("sudo qs status --timeout 60")).Errors.Trim());
    }

    private static async Task AssertMistakesAreRefusedAsync(SystemdMachine machine)
    {
        const string Undo = $"rm {DropIns}/own.conf; systemctl daemon-reload";
        const string Listen = "systemd-run -u other -p Type=exec systemd-socket-activate -l 10.0.0.1:8443 true; "
            + "until ss -ltn | grep -q :8443; do :; done";
        await machine.RunAsync($"sudo mkdir -p {DropIns}; cp -p {Settings} /root/settings; touch /root/token");
        (string Cause, string Options, string Message, string Repair)[] mistakes =
        [
            (DropIn("CapabilityBoundingSet=\\nAmbientCapabilities="), "--Quicksilver:Ports:Http=443", "permission denied", Undo),
            (DropIn("InaccessiblePaths=/opt/quicksilver"), "", "A trial start has ended", Undo),
            (DropIn("ReadOnlyPaths=/var/lib/quicksilver/certificates"), "", "cannot write in /var/lib/quicksilver/certificates", Undo),
            ($"{Listen}; echo Quicksilver__Ports__Http=8443 >>{Settings}", "", "8443 on 10.0.0.1 is in use", "systemctl stop other"),
            ($"echo Logging__LogLevel__Default=Loud >>{Settings}", "", "use Trace, Debug", ":"),
            (":", "--address 10.9.9.9", "does not have the address 10.9.9.9, but 10.0.0.1", ":"),
            (":", "--Quicksilver:Discovery:Server=https://10.0.0.1 --Quicksilver:Discovery:TokenFile=/root/token", "TokenFile", ":"),
        ];
        foreach (var (cause, options, message, repair) in mistakes)
        {
            await machine.RunAsync($"sudo {cause}");
            await AssertRefusedAsync(machine, $"{Init} {options}", message);
            await machine.RunAsync($"sudo {repair}; cp -p /root/settings {Settings}");
        }

        // A trial runs none of the operator's own commands.
        await machine.RunAsync($"sudo {DropIn("ExecStartPre=+/bin/touch /srv/ran\\nExecStopPost=+/bin/touch /srv/ran")}");
        Assert.EndsWith("Nothing was changed.", await machine.RunAsync(Init), StringComparison.Ordinal);
        await machine.RunAsync($"sudo test ! -e /srv/ran; {Undo}");

        static string DropIn(string lines) => $"printf '[Service]\\n{lines}\\n' >{DropIns}/own.conf; systemctl daemon-reload";
    }

    private static async Task AssertSettingsChangeAsync(SystemdMachine machine)
    {
        const string Ready = "curl -skf https://10.0.0.1";
        await machine.RunAsync($"{Init} --Quicksilver:Ports:Http=443; {Ready}/healthz/ready");
        await machine.RunAsync($"{Init} --Quicksilver:Ports:Http=; {Ready}:8080/healthz/ready; ! grep Http {Settings}");

        await machine.RunAsync($"sudo echo Logging__LogLevel__Quicksilver=Debug >>{Settings}");
        Assert.EndsWith("Changed: service restarted.", await machine.RunAsync(Init), StringComparison.Ordinal);
        await machine.RunAsync($"sudo cp /root/settings {Settings}");
        Assert.EndsWith("Changed: service restarted.", await machine.RunAsync(Init), StringComparison.Ordinal);
        Assert.Matches(@"(?m)^\d{4}-\S+ info: ", await machine.RunAsync($"{Log} -p info..info -n 5"));
    }

    private static async Task AssertRestoreOnAnotherDiskAsync(SystemdMachine machine)
    {
        // Without its disk, the node says what it lacks, and gets no folder on the system's disk.
        await machine.RunAsync("sudo systemctl stop quicksilver@hub-0; umount /mnt/disk; systemctl start quicksilver@hub-0");
        await machine.SeeAsync($"{Log} -p err | grep '^quicksilver: .*/mnt/disk/hub-0'");
        Assert.DoesNotContain("info: ", await machine.RunAsync($"{Log} -p warning"), StringComparison.Ordinal);
        await machine.RunAsync("sudo systemctl stop quicksilver@hub-0");
        await AssertRefusedAsync(machine, Init, "the disk at /mnt/disk, which is not mounted");
        Assert.Equal("", await machine.RunAsync("sudo ls -A /mnt/disk"));

        await machine.RunAsync("""
            sudo mount --bind /srv/disk /mnt/disk; mv /mnt/disk/hub-0 /mnt/disk/old
            systemctl start quicksilver@hub-0; systemctl stop quicksilver@hub-0; test $(stat -c %U /mnt/disk/hub-0) = quicksilver
            rm -r /mnt/disk/hub-0; qs restore /srv/backup /mnt/disk/hub-0 --accept-loss
            """);
        await machine.RunAsync(Init);
        Assert.Equal("kept", await machine.RunAsync("sudo qs get flags old --timeout 60"));
    }

    private static async Task AssertRemovalAsync(SystemdMachine machine)
    {
        const string Left =
            "sudo find /etc /opt /usr/bin /usr/local /var/lib /root /run/systemd/system -name '*quicksilver*' -prune -o -name qs";
        Assert.Contains("Only root", (await machine.TryAsync("quicksilver uninstall")).Errors, StringComparison.Ordinal);
        await machine.RunAsync($"sudo rmdir {DropIns}");
        Assert.Contains("Kept the settings", await machine.RunAsync("sudo quicksilver uninstall"), StringComparison.Ordinal);
        Assert.Equal("/etc/quicksilver\n/var/lib/quicksilver\n/root/.config/quicksilver", await machine.RunAsync(Left));
        await machine.RunAsync(FromArchive);
        Assert.Equal("kept", await machine.RunAsync("sudo qs get flags old --timeout 60"));

        await machine.RunAsync("sudo quicksilver uninstall --delete-data");
        Assert.Equal("/root/.config/quicksilver", await machine.RunAsync(Left));
        Assert.Equal("old", await machine.RunAsync("sudo test ! -e /root/.config/quicksilver/admin; ls /mnt/disk"));
    }

    private static async Task AssertRefusedAsync(SystemdMachine machine, string command, string message)
    {
        var before = (await machine.TryAsync(State)).Output;
        var result = await machine.TryAsync(command);
        Assert.True(result.Code != 0 && result.Errors.Contains(message, StringComparison.Ordinal), result.ToString());
        TestContext.Current.TestOutputHelper!.WriteLine(result.Errors);
        Assert.Equal(before, (await machine.TryAsync(State)).Output);
    }
}
