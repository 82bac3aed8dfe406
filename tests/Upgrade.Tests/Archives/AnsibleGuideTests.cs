using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests.Archives;

/// <summary>
/// Goal: the second run of the guide's playbook changes and restarts nothing. Method: Ansible runs it on five machines with systemd.
/// A script that enters their containers takes the place of ssh.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class AnsibleGuideTests
{
    private const string Address = @"(?m)^[\d.]+";

    /// <summary>A running node rewrites <c>hub.json</c> by itself, and qs rewrites its gateways.</summary>
    private const string State = """
        sudo systemctl show -P InvocationID 'quicksilver@*'
        find /etc/quicksilver /etc/systemd/system /opt/quicksilver /var/lib/quicksilver/certificates /root/.config /root/*.key \
            ! -type d ! -name 'hub.json*' ! -name gateways -printf '%p %i %T@\n' 2> /dev/null | sort
        """;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public void The_guide_names_the_archive_of_this_version() =>
        Assert.Contains(
            $"archive={Path.GetFileName(ArchiveGuideTests.Built).Replace(".tar.gz", "")}", Block("ini"), StringComparison.Ordinal);

    [Fact(Explicit = true)]
    public async Task A_second_run_changes_and_restarts_nothing()
    {
        Needs.Program("ansible-playbook", "ansible-core");
        await using var network = await SystemdMachine.StartNetworkAsync();
        using var folder = new TempDirectory();
        File.Copy(await ArchiveGuideTests.FindArchiveAsync(), folder.Sub(Path.GetFileName(ArchiveGuideTests.Built)));
        var machines = new OrderedDictionary<string, SystemdMachine>();
        try
        {
            foreach (var address in Regex.Matches(Block("ini"), Address).Select(match => match.Value))
            {
                await (machines[address] = SystemdMachine.Boot(network)).WaitForBootAsync();
                machines[address].WriteRemoteShell(folder.Sub($"ssh-{address}"));
            }

            Assert.DoesNotContain("changed=0", await PlayAsync(folder, Block("yaml")), StringComparison.Ordinal);
            var before = await ReadAsync();
            Assert.Equal(5, Regex.Count(await PlayAsync(folder, Block("yaml")), "changed=0"));
            Assert.Equal(before, await ReadAsync());

            // The same check must notice a run that has something to do.
            var changed = Block("yaml").Replace("--address", "--Quicksilver:Retention:MaxBytes=2000000000 --address");
            Assert.Equal(5, Regex.Count(await PlayAsync(folder, changed), "changed=1 "));
            Assert.All(
                before.Zip(await ReadAsync()).Take(5), pair => Assert.NotEqual(pair.First.Split('\n')[0], pair.Second.Split('\n')[0]));
            await AssertMajorityIsKeptAsync(machines.GetAt(0).Value, machines.GetAt(1).Value);
        }
        finally
        {
            await Task.WhenAll(machines.Values.Select(machine => machine.DisposeAsync().AsTask()));
        }

        async Task<string[]> ReadAsync()
        {
            var hub = machines.Values.Skip(1).First();
            await Eventually.TrueAsync(async () => (await hub.TryAsync("sudo qs status")).Code == 0, "a green status", Stop);
            var states = await Task.WhenAll(machines.Values.Select(machine => machine.TryAsync(State)));
            return [.. states.Select(state => state.Success()), await hub.RunAsync("sudo qs audit quicksilver.access --timeout 60")];
        }
    }

    private static async Task AssertMajorityIsKeptAsync(SystemdMachine needed, SystemdMachine down)
    {
        await down.RunAsync("sudo systemctl stop 'quicksilver@*'");
        await needed.RunAsync("sudo qs put flags checkout on --timeout 60");
        var repeat = await needed.TryAsync("sudo quicksilver init prod --Quicksilver:Retention:MaxBytes=3000000000");
        var upgrade = await needed.TryAsync(
            "sudo cd /opt/quicksilver; touch old.dll; sha256sum old.dll >> archive.sha256; /root/quicksilver-*/quicksilver install");
        Assert.All([repeat, upgrade], run => Assert.True(run.Code == 1 && run.Errors.Contains("would stop all writes"), run.ToString()));

        await down.RunAsync("sudo quicksilver init prod");
        Assert.Contains("service restarted", await needed.RunAsync("sudo quicksilver init prod"), StringComparison.Ordinal);
    }

    private static async Task<string> PlayAsync(TempDirectory folder, string playbook)
    {
        await File.WriteAllTextAsync(folder.Sub("cluster.yml"), playbook, Stop);
        var inventory = Regex.Replace(Block("ini"), Address, $"$0 ansible_ssh_executable={folder.Sub("ssh-$0")}");
        await File.WriteAllTextAsync(folder.Sub("inventory.ini"), inventory, Stop);
        Dictionary<string, string> variables = new()
        {
            ["HOME"] = folder.Path, ["LC_ALL"] = "C.UTF-8", ["ANSIBLE_REMOTE_USER"] = "root", ["ANSIBLE_PIPELINING"] = "true",
            ["ANSIBLE_SSH_TRANSFER_METHOD"] = "piped", ["ANSIBLE_GATHERING"] = "explicit",
            ["ANSIBLE_PYTHON_INTERPRETER"] = "/usr/bin/python3",
        };

        // In a network of its own, Ansible can reach no real machine that has an address of the guide.
        await using var ansible = ChildProcess.StartFile("unshare", ["--net", .. DocumentBlock.Words(Block("sh"))], variables, folder.Path);
        var code = await ansible.WaitAsync(Stop, TimeSpan.FromMinutes(10));
        TestContext.Current.TestOutputHelper!.WriteLine(ansible.Output);
        Assert.True(code == 0, ansible.Errors);
        return ansible.Output;
    }

    private static string Block(string language) =>
        string.Join('\n', Document.Read("docs/ansible.md").Blocks().Single(block => block.Language == language).Lines);
}
