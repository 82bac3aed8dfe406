using System.Runtime.InteropServices;
using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Upgrade.Tests.Archives;

/// <summary>A container with systemd and without .NET. Commands run as an ordinary user with umask 077, unless they start with sudo.</summary>
internal sealed class SystemdMachine(TempDirectory folder, ChildProcess container) : IAsyncDisposable
{
    /// <summary>The <c>secure_path</c> of sudo on RHEL.</summary>
    private const string SecurePath = "/sbin:/bin:/usr/sbin:/usr/bin";

    /// <summary>Before the container's first process is systemd, it still has this machine's root, where no command may run.</summary>
    private const string Enter = """
        read -r container < "$0"
        init=$(pgrep -x -P "$container" systemd)
        exec nsenter --all --root --wd --target "$init" "$@"
        """;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>A process with a network of its own, in which all addresses of the guides are local.</summary>
    public static async Task<ChildProcess> StartNetworkAsync()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, $"This needs {Needs.Root}.");
        Needs.Program("systemd-nspawn", "systemd-container");
        Needs.Program("ip", "iproute2");
        var network = ChildProcess.StartFile(
            "unshare", ["--net", "sh", "-ec", "ip link set lo up; ip address add 10.0.0.1/15 dev lo; echo ready; exec cat"]);
        await network.WaitForOutputAsync("ready", Stop);
        return network;
    }

    public static SystemdMachine Boot(ChildProcess network) => Boot(network.Id);

    /// <summary>Boots a machine whose user has the programs of the tests as an unpacked archive, in <c>archive</c>.</summary>
    /// <param name="network">A process whose network the machine shares.</param>
    public static async Task<SystemdMachine> BootWithProgramsAsync(int network, string node)
    {
        const string Unpack = """
            cp -rL "$(dirname "$1")" "$0"; cp -rL "$(dirname "$2")" "$0/cli"; cd "$0"; cp Quicksilver.Orleans.Silo quicksilver
            sums=$(find . -type f -printf '%P\0' | xargs -0 sha256sum); echo "$sums" >archive.sha256
            """;
        Needs.Program("systemd-nspawn", "systemd-container");
        var machine = Boot(network);
        try
        {
            await machine.WaitForBootAsync();
            await machine.RunAsync("sudo umask 022; mkdir -p /etc/dotnet; echo /srv/dotnet >/etc/dotnet/install_location");
            await using var copy = ChildProcess.StartFile(
                "bash", ["-ec", Unpack, machine.PathOf("/home/user/archive"), node, HostPrograms.Qs]);
            Assert.True(await copy.WaitAsync(Stop) == 0, copy.Errors);
            return machine;
        }
        catch
        {
            await machine.DisposeAsync();
            throw;
        }
    }

    private static SystemdMachine Boot(int network)
    {
        var folder = new TempDirectory();
        var dotnet = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../.."));
        return new(folder, ChildProcess.StartFile(
            Repository.PathOf("tests/Upgrade.Tests/Archives/boot.sh"), [folder.Path, $"/proc/{network}/ns/net", dotnet]));
    }

    public Task WaitForBootAsync() => Eventually.TrueAsync(
        async () => (await TryAsync("sudo systemctl is-active basic.target")).Code == 0, "systemd", Stop,
        found: () => container.Output + container.Errors);

    /// <summary>A path of the container, as the test sees it.</summary>
    public string PathOf(string path) => folder.Sub($"root{path}");

    /// <summary>Writes a program that runs its last argument as root in the container, as ssh would.</summary>
    public void WriteRemoteShell(string path)
    {
        File.WriteAllText(path, $$"""
            #!/bin/bash
            exec bash -ec '{{Enter}}' '{{folder.Sub("pid")}}' env -i HOME=/root PATH={{SecurePath}} sh -c "${!#}"
            """);
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }

    public async Task<string> RunAsync(string command)
    {
        var result = await TryAsync(command);
        TestContext.Current.TestOutputHelper!.WriteLine($"$ {command}\n{result.Output}{result.Errors}");
        return result.Success().Trim();
    }

    /// <summary>Repeats a command until it succeeds.</summary>
    public async Task SeeAsync(string command)
    {
        QsResult? last = null;
        await Eventually.TrueAsync(async () => (last = await TryAsync(command)).Code == 0, command, Stop, found: () => last);
    }

    public async Task<QsResult> TryAsync(string command)
    {
        var isRoot = command.StartsWith("sudo ", StringComparison.Ordinal);
        string[] user = isRoot
            ? ["env", "-i", "HOME=/root", $"PATH={SecurePath}"]
            : ["--setuid=65534", "--setgid=65534", "env", "-i", "HOME=/home/user", "PATH=/usr/local/bin:/usr/bin"];
        var script = $"cd /home/user; umask 077; {(isRoot ? command["sudo ".Length..] : command)}";
        await using var shell = ChildProcess.StartFile("bash", ["-ec", Enter, folder.Sub("pid"), .. user, "bash", "-ec", script]);
        return new(command, await shell.WaitAsync(Stop), shell.Output, shell.Errors);
    }

    public async ValueTask DisposeAsync()
    {
        container.Input.Close();
        await container.WaitAsync(CancellationToken.None);
        await container.DisposeAsync();
        folder.Dispose();
    }
}
