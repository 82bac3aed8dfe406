using System.Runtime.InteropServices;
using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Joining;

/// <summary>
/// Goal: the unit that <c>init</c> and <c>join</c> install runs the node, lets it renew, and restarts it. Method: systemd boots in a
/// container with a network of its own. Its root is a temporary folder, and it sees this machine's /usr read-only.
/// </summary>
[Collection(Alone.Name)]
public sealed class SystemdTests
{
    private const string Init = "quicksilver init prod --address 127.0.0.2 --Quicksilver:Security:CertificateLife=2m";

    private const string Join = $"""
        {Init} --directory /root/hub
        systemd-run -E DOTNET_ROOT /opt/quicksilver/Quicksilver.Orleans.Silo --config /root/hub/settings.json
        qs invite --region eu > /root/token
        quicksilver join /root/token --address 127.0.0.3
        """;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory(Explicit = true)]
    [InlineData("hub-0", Init)]
    [InlineData("eu-0", Join)]
    public async Task The_installed_unit_runs_renews_and_restarts_its_node(string node, string commands)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, $"This needs {Needs.Root}.");
        using var root = new TempDirectory();
        await using var container = Boot(root);
        try
        {
            await SeeAsync("systemctl is-active basic.target");
            Assert.Contains($"{node} is ready.", (await RunAsync(commands)).Success(), StringComparison.Ordinal);
            var (repeat, process) = (commands.Split('\n')[^1], $"systemctl show -P MainPID quicksilver@{node}");
            var before = (await RunAsync(process)).Success();
            var repeated = await RunAsync($"echo '# A comment.' >> /etc/quicksilver/{node}.env; {repeat}");
            Assert.EndsWith($"{node} is ready.\nNothing was changed.", repeated.Success().Trim(), StringComparison.Ordinal);
            Assert.Equal(before, (await RunAsync(process)).Success());

            var edited = await RunAsync($"echo Quicksilver__Ports__Http=8443 >> /etc/quicksilver/{node}.env; {repeat}");
            Assert.EndsWith("Changed: service restarted.", edited.Success().Trim(), StringComparison.Ordinal);
            var moved = await RunAsync($"""
                systemctl stop quicksilver@{node}; mkdir -p /srv; mv /var/lib/quicksilver/{node} /srv/data
                {repeat} --Quicksilver:DataDirectory=/srv/data
                """);
            Assert.EndsWith("Changed: settings, unit, service started.", moved.Success().Trim(), StringComparison.Ordinal);
            var owner = await RunAsync(
                $"systemctl is-enabled quicksilver@{node}; stat -c %U /proc/$(systemctl show -P MainPID quicksilver@{node})");
            Assert.Equal("enabled\nquicksilver", owner.Success().Trim());
            await SeeAsync($"journalctl -u quicksilver@{node} | grep 'Renewed the certificate'");

            (await RunAsync($"kill -9 $(systemctl show -P MainPID quicksilver@{node})")).Success();
            await SeeAsync(
                $"[ $(systemctl show -P NRestarts quicksilver@{node}) = 1 ]; qs status > /root/status; grep ^{node} /root/status");
        }
        finally
        {
            await (container.HasExited ? Task.CompletedTask : container.SignalAsync(15, CancellationToken.None));
        }

        async Task SeeAsync(string script)
        {
            QsResult? last = null;
            await Eventually.TrueAsync(
                async () => (last = await RunAsync(script)).Code == 0, script, Stop, found: () => $"{last}\n{container.Output}");
        }

        async Task<QsResult> RunAsync(string script)
        {
            Assert.False(container.HasExited, container.Output + container.Errors);

            // Before the container's first process is systemd, it still has this machine's root, where no command may run.
            const string Enter = """
                init=$(pgrep -x -P "$1" systemd)
                exec nsenter --all --root --wd --target "$init" env -i HOME=/root PATH=/usr/bin DOTNET_ROOT=/opt/dotnet bash -ec "$2"
                """;
            const string Programs = """
                quicksilver() { /opt/quicksilver/Quicksilver.Orleans.Silo "$@"; }; qs() { /opt/qs/qs "$@" --timeout 60; }
                """;
            await using var shell = ChildProcess.StartFile("bash", ["-ec", Enter, "enter", $"{container.Id}", $"{Programs}\n{script}"]);
            return new(script, await shell.WaitAsync(Stop), shell.Output, shell.Errors);
        }
    }

    private static ChildProcess Boot(TempDirectory root)
    {
        Directory.CreateDirectory(root.Sub("root/usr/lib"));
        File.Copy("/usr/lib/os-release", root.Sub("root/usr/lib/os-release"));
        Array.ForEach(["bin", "sbin", "lib", "lib64"], name => Directory.CreateSymbolicLink(root.Sub($"root/{name}"), $"usr/{name}"));

        // With an ID this is no first boot, which would enable all services that /usr has.
        Directory.CreateDirectory(root.Sub("root/etc"));
        File.WriteAllText(root.Sub("root/etc/machine-id"), new string('1', 32) + "\n");
        var dotnet = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../.."));
        return ChildProcess.StartFile(
            Needs.Program("systemd-nspawn", "systemd-container"),
            [
                "--directory", root.Sub("root"), "--private-network", "--register=no", "--keep-unit", "--link-journal=no",
                "--console=read-only",
                "--bind-ro=/usr", $"--bind-ro={dotnet}:/opt/dotnet", $"--bind-ro={Path.GetDirectoryName(HostPrograms.Node)}:/opt/quicksilver",
                $"--bind-ro={Path.GetDirectoryName(HostPrograms.Qs)}:/opt/qs", "--boot", "--", "--unit=basic.target",
            ]);
    }
}
