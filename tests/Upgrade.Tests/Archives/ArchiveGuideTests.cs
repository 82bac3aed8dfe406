using System.Reflection.PortableExecutable;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests.Archives;

/// <summary>
/// Goal: three commands take a machine without .NET from the archive into a secured cluster, and three more through an upgrade.
/// Method: the commands of the guides, under systemd. <c>QS_ARCHIVE</c> names an archive that is built already.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class ArchiveGuideTests
{
    private const string First = "10.0.0.1";
    private const string Processes = "sudo systemctl show -P MainPID 'quicksilver@*' | sort";

    private static readonly string[] s_prepare = Commands("docs/deployment.md", "Prepare");
    private static readonly string[] s_upgrade = Commands("docs/upgrade.md", "Upgrade a machine");
    private static readonly Lazy<Task> s_built = new(BuildAsync);

    /// <summary>The file that the guide's first command builds.</summary>
    internal static string Built => Repository.PathOf(s_prepare[1].Split(' ')[1]);

    private static string? Existing => Environment.GetEnvironmentVariable("QS_ARCHIVE");

    private static string Install => s_upgrade[^1];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public void The_guides_name_the_archive_of_this_version()
    {
        var name = $"quicksilver-{typeof(ArchiveGuideTests).Assembly.GetName().Version!.ToString(3)}-linux-x64";
        Assert.All([.. s_prepare[1..], .. s_upgrade], command => Assert.Contains(name, command, StringComparison.Ordinal));
    }

    [Fact(Explicit = true)]
    public async Task Five_machines_join_and_upgrade_with_three_commands_each()
    {
        await using var network = await SystemdMachine.StartNetworkAsync();
        var machines = new OrderedDictionary<string, SystemdMachine>();
        try
        {
            var token = "";
            foreach (var command in Commands("docs/deployment.md", "Make the hub", "Add a region"))
            {
                if (command.Split("--address ") is [_, var address])
                {
                    await (machines[address] = SystemdMachine.Boot(network)).WaitForBootAsync();
                    Assert.NotEqual(0, (await machines[address].TryAsync("dotnet --info")).Code);
                    await FollowAsync(machines[address], [.. s_prepare[1..], command.Replace("TOKEN", token)]);
                }
                else if ((await machines[First].RunAsync(command)).Split(' ') is ["quicksilver", "join", var invited, ..])
                {
                    token = invited;
                }
            }

            Assert.Equal(5, machines.Count);
            await machines[First].RunAsync("sudo qs keyspace create flags --timeout 60");
            foreach (var (address, machine) in machines.Reverse())
            {
                // The installed programs become those of another build, and need no unpacked folder.
                await machine.RunAsync("sudo rm -r quicksilver-*; cd /opt/quicksilver; touch old.dll; sha256sum old.dll >> archive.sha256");
                await machine.RunAsync("quicksilver --help > /dev/null; qs --version");
                var before = await machine.RunAsync(Processes);
                await FollowAsync(machine, s_upgrade);
                Assert.NotEqual(before, await machine.RunAsync(Processes));
                Assert.Equal("quicksilver", await machine.RunAsync("test ! -e /opt/quicksilver/old.dll; ls -A /opt"));
                await machines[First].RunAsync($"sudo qs put flags {address} upgraded --timeout 60");
            }

            await machines[First].RunAsync("sudo qs hub upgrade --timeout 60");
            await Eventually.TrueAsync(
                async () => (await machines[First].TryAsync($"sudo qs get flags {First} -g 10.1.0.2:30000")).Output.Trim() == "upgraded",
                "the last write in the region", Stop);
            Assert.All(["cli/qs.dll", "Quicksilver.Orleans.Storage.dll"], assembly =>
            {
                using var image = new PEReader(File.OpenRead(machines[First].PathOf($"/opt/quicksilver/{assembly}")));
                Assert.NotEqual(0, image.PEHeaders.CorHeader!.ManagedNativeHeaderDirectory.Size);
            });
        }
        finally
        {
            await Task.WhenAll(machines.Values.Select(machine => machine.DisposeAsync().AsTask()));
        }
    }

    [Fact(Explicit = true)]
    public async Task A_machine_of_the_last_release_with_two_nodes_upgrades_goes_back_and_survives_failed_upgrades()
    {
        await using var network = await SystemdMachine.StartNetworkAsync();
        await using var machine = SystemdMachine.Boot(network);
        await machine.WaitForBootAsync();
        await InstallReleasedAsync(machine);

        // Each start of this unit also starts the node.
        await machine.RunAsync(
            "sudo systemd-run -u eager -p Wants=quicksilver@hub-0.service -p Restart=always -p StartLimitIntervalSec=0 /bin/true");
        Assert.Contains("plain is ready.", await FollowAsync(machine, s_upgrade), StringComparison.Ordinal);
        await machine.RunAsync("sudo systemctl stop eager");
        await AssertAllRunAsync(machine);
        await AssertRuntimeAsync(machine, "/opt/quicksilver/dotnet");
        var upgraded = await machine.RunAsync(Processes);
        await machine.RunAsync(Install);
        Assert.Equal(upgraded, await machine.RunAsync(Processes));
        await AssertRejectedAsync(machine, "sudo quicksilver install", "not a newly unpacked archive");

        await GoBackAsync(machine);
        await AssertObstaclesAreRejectedAsync(machine);

        // The installer is killed during the restart, which systemd then completes.
        await machine.RunAsync($"""
            sudo systemctl start proxy; mkfifo said; {Install["sudo ".Length..]} > said &
            grep -q 'Restarting the service quicksilver@plain' said; kill -9 $!; wait
            """);
        await AssertAllRunAsync(machine);
        Assert.Contains("hub-0 is ready.", await machine.RunAsync(Install), StringComparison.Ordinal);
        await AssertRuntimeAsync(machine, "/opt/quicksilver/dotnet");
        await GoBackAsync(machine);
    }

    private static async Task AssertAllRunAsync(SystemdMachine machine)
    {
        await Eventually.TrueAsync(
            async () => await machine.RunAsync("sudo systemctl list-jobs --no-legend") == "", "the end of the restart", Stop);
        Assert.Equal(
            "active\nactive\nactive\nactive", await machine.RunAsync("sudo systemctl is-active shop proxy quicksilver@hub-0 quicksilver@plain"));
    }

    private static async Task GoBackAsync(SystemdMachine machine)
    {
        foreach (var command in Commands("docs/upgrade.md", "Go back"))
        {
            await machine.RunAsync(command);
        }

        await AssertRuntimeAsync(machine, "/srv/dotnet");
    }

    private static async Task AssertObstaclesAreRejectedAsync(SystemdMachine machine)
    {
        const string Settings = "/etc/quicksilver/plain.env";
        const string Json = "/opt/quicksilver/node.json";
        const string Unit = "/etc/systemd/system/quicksilver@.service; systemctl daemon-reload";
        await AssertRejectedAsync(machine, Install["sudo ".Length..], "Only root");
        await AssertRejectedAsync(machine, Install.Replace("install", $"init prod --address {First}"), "another build");
        await AssertRejectedAsync(machine, Install.Replace("sudo", "sudo flock /run/quicksilver-install.lock"), "another installation");
        await machine.RunAsync($$"""sudo echo '{ "Quicksilver": { "Role": "hub" } }' > {{Json}}""");
        (string Cause, string Message, string Repair)[] obstacles =
        [
            ("mount -o remount,size=$(($(du -sm /opt | cut -f 1) + 20))m /opt", "No space left", "mount -o remount,size=2g /opt"),
            ("mv quicksilver-*/LICENSE .", "LICENSE is missing or corrupted", "mv LICENSE quicksilver-*/"),
            ($"echo Quicksilver__Unknown=1 >> {Settings}", "unknown setting", $"sed -i '$d' {Settings}"),
            ($"echo Quicksilver__DataDirectory=/opt/quicksilver/data >> {Settings}", "replaced as a whole", $"sed -i '$d' {Settings}"),
            ($"sed -i s,=/opt/,=/srv/, {Unit}", "does not run the program", $"sed -i s,=/srv/,=/opt/, {Unit}"),
            ($"sed -i s,=/opt/quicksilver/,=/opt/quicksilver/0.6/, {Unit}", "does not run the program", $"sed -i s,/0.6/,/, {Unit}"),
            ($"sed -i 's,Silo$,Silo --config {Json},' {Unit}", $"uses {Json}", $"sed -i 's, --config .*,,' {Unit}"),
            ("cp /bin/sleep /opt/quicksilver; systemd-run -u job -p Type=exec /opt/quicksilver/sleep 1h", "(sleep)", "systemctl stop job"),
        ];
        foreach (var (cause, message, repair) in obstacles)
        {
            await machine.RunAsync($"sudo {cause}");
            await AssertRejectedAsync(machine, Install, message);
            await machine.RunAsync($"sudo {repair}");
        }

        await machine.RunAsync("sudo cp -a quicksilver-*/ /opt/quicksilver/inside");
        await AssertRejectedAsync(machine, $"sudo /opt/quicksilver/inside/quicksilver init prod --address {First}", "unpacked inside");
        await machine.RunAsync("sudo rm -r /opt/quicksilver/inside");
    }

    /// <summary>Installs the release without its archive. A second node is set up by hand, with a drop-in and with units that require it.</summary>
    private static async Task InstallReleasedAsync(SystemdMachine machine)
    {
        using var old = new ReleasedBuild(Releases.Last);
        old.PublishNode(machine.PathOf("/srv/published"));
        await machine.RunAsync($"""
            sudo mkdir -p /opt; mount -t tmpfs -o size=2g,mode=755 opt /opt; umask 022
            cp -r /srv/published /opt/quicksilver; chmod -R a+rX /opt/quicksilver
            mkdir /usr/local/bin; ln -s /opt/quicksilver/Quicksilver.Orleans.Silo /usr/local/bin/quicksilver
            DOTNET_ROOT=/srv/dotnet /usr/local/bin/quicksilver init prod --address {First}
            printf 'Quicksilver__%s\n' Role=hub Hub__Members=plain=127.0.0.1:32001 Ports__Http=8081 > /etc/quicksilver/plain.env
            echo DOTNET_ROOT=/srv/dotnet >> /etc/quicksilver/plain.env
            cp /etc/quicksilver/plain.env /etc/quicksilver/retired.env
            echo Quicksilver__Ports__Http=8082 > /etc/plain-port; mkdir /etc/systemd/system/quicksilver@plain.service.d
            printf '[Service]\nEnvironmentFile=/etc/plain-port\n' > /etc/systemd/system/quicksilver@plain.service.d/port.conf
            cd /etc/systemd/system; sed -i /Role/d /etc/quicksilver/plain.env
            echo 'Environment=Quicksilver__Role=hub "NOTE=not Quicksilver__Role=replica"' >> quicksilver@plain.service.d/port.conf
            application='[Unit]\nRequires=%s.service\n[Service]\nExecStart=/bin/sleep infinity\n'
            printf "$application" quicksilver@plain > shop.service; printf "$application" shop > proxy.service
            systemctl enable --now quicksilver@plain; systemctl start proxy
            """);
        await FollowAsync(machine, s_prepare[1..], "");
        await machine.RunAsync("sudo quicksilver-*/qs keyspace create flags --timeout 60; quicksilver-*/qs put flags old kept --timeout 60");
    }

    /// <summary>The hub serves its old data, and uses the runtime in that folder.</summary>
    private static async Task AssertRuntimeAsync(SystemdMachine machine, string runtime)
    {
        Assert.Equal("kept", await machine.RunAsync("sudo qs get flags old --timeout 60"));
        await machine.RunAsync($"sudo grep -q '{runtime}/.*/libcoreclr.so$' /proc/$(systemctl show -P MainPID quicksilver@hub-0)/maps");
        Assert.Equal("inactive", await machine.RunAsync("sudo systemctl show -P ActiveState quicksilver@retired"));
    }

    private static async Task AssertRejectedAsync(SystemdMachine machine, string command, string message)
    {
        const string State = $"{Processes}; ls -AiR /opt | sha256sum";
        var before = (await machine.TryAsync(State)).Success();
        var result = await machine.TryAsync(command);
        Assert.True(result.Code is 1 or 2 && result.Errors.Contains(message, StringComparison.Ordinal), result.ToString());
        TestContext.Current.TestOutputHelper!.WriteLine(result.Errors);
        Assert.Equal(before, (await machine.TryAsync(State)).Success());
    }

    /// <summary>Runs all commands of one machine, and returns the output of the last. A copy takes the place of scp.</summary>
    private static async Task<string> FollowAsync(SystemdMachine machine, string[] commands, string expected = " is ready.")
    {
        Assert.InRange(commands.Length, 1, 3);
        Assert.All(commands, command => Assert.DoesNotMatch("[;&|]", command));
        await s_built.Value;
        var output = "";
        foreach (var command in commands)
        {
            if (command.Split(' ') is ["scp", var file, [.., ':']])
            {
                File.Copy(Existing ?? Repository.PathOf(file), machine.PathOf($"/home/user/{Path.GetFileName(file)}"), overwrite: true);
                continue;
            }

            output = await machine.RunAsync(command);
        }

        Assert.Contains(expected, output, StringComparison.Ordinal);
        return output;
    }

    internal static async Task<string> FindArchiveAsync()
    {
        await s_built.Value;
        return Existing ?? Built;
    }

    private static async Task BuildAsync()
    {
        if (Existing is null)
        {
            await using var build = ChildProcess.StartFile(
                "env", ["MSBUILDDISABLENODEREUSE=1", .. DocumentBlock.Words(s_prepare[0])], directory: Repository.Root);
            Assert.True(await build.WaitAsync(Stop, TimeSpan.FromMinutes(20)) == 0, build.Output + build.Errors);
        }
    }

    private static string[] Commands(string page, params string[] headings) =>
    [
        .. Document.Read(page).Blocks().Where(block => block.Language == "sh" && headings.Contains(block.Heading))
            .SelectMany(block => block.Commands()),
    ];
}
