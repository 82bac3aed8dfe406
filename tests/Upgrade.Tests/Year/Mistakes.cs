using Quicksilver.Testing;
using Quicksilver.Upgrade.Tests.Archives;

namespace Quicksilver.Upgrade.Tests.Year;

/// <summary>The mistakes of a year. Each one is corrected by a repeat of its command, or by the printed advice.</summary>
internal sealed class Mistakes(Site site, Application application, Programs today)
{
    private readonly StatusOracle _oracle = new(site, application);

    public Func<Task>[] All => [JoinAtWrongAddressAsync, CloneDiskAsync, ChooseLowPortAsync, UseOtherDiskAsync];

    private Computer Desk => site.Pick(site.Hub);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>The successor of a member announces an address at which it does not listen, so the leader cannot reach it.</summary>
    public async Task JoinAtWrongAddressAsync()
    {
        var old = site.Pick(site.Hub);
        var desk = site.Pick([.. site.Hub.Except([old])]);
        await desk.RunAsync($"qs hub remove {old.Node} --force");
        await site.ForgetAsync(old);
        var (next, join) = (site.Add("hub", site.NewPlace()), await desk.RunAsync("qs invite --hub"));

        await next.SetUpAsync($"{join.Replace("ADDRESS", site.NewPlace().Ip)} --Quicksilver:BindAddress={next.Place.Ip}");
        await Eventually.TrueAsync(
            async () => (await desk.TryAsync("qs status")).Errors.Contains("with the right --address"), "the advice", Stop,
            2 * Eventually.Deadline);
        await next.SetUpAsync($"{join} --Quicksilver:BindAddress=");
        await next.WaitUntilReadyAsync();
    }

    public async Task CloneDiskAsync()
    {
        var original = site.Pick(site.Replicas);
        await original.Service.StopAsync();
        var clone = site.Add(original.Region, site.NewPlace());
        var (from, to) = (original.PathOf("node"), clone.PathOf("node"));
        await clone.RunAsync($"cp -a {from} {to}; sed -i s,{from},{to},g node/settings.json");
        await original.RestartAsync();
        await original.WaitUntilReadyAsync();

        var join = (await Desk.RunAsync($"qs invite --region {original.Region}")).Replace("ADDRESS", clone.Place.Address);
        var refusal = (await clone.TryAsync($"{join} --directory node")).Errors;
        Assert.Contains($"{original.Node} still runs", refusal, StringComparison.Ordinal);
        await clone.RunAsync($"mv {refusal.Split("'mv ")[1].Split('\'')[0]}");
        await clone.SetUpAsync(join);
        await _oracle.SeeGreenAsync();

        await site.ForgetAsync(clone);
        await RetireAsync(clone.Node);
    }

    /// <summary>The company's drop-in takes all capabilities. The refused command must not use up the token.</summary>
    public Task ChooseLowPortAsync() => WithServiceAsync(async (machine, join) =>
    {
        const string DropIns = "/etc/systemd/system/quicksilver@.service.d";
        await machine.RunAsync($"""
            sudo mkdir -p {DropIns}; printf '[Service]\nCapabilityBoundingSet=\nAmbientCapabilities=\n' >{DropIns}/own.conf
            """);
        var refusal = await machine.TryAsync($"{join} --Quicksilver:Ports:Http=443");
        Assert.Contains("permission denied", refusal.Errors, StringComparison.Ordinal);
        await machine.RunAsync($"sudo rm -r {DropIns}");
        return await machine.RunAsync($"{join} --Quicksilver:Ports:Http=443");
    });

    /// <summary>The service cannot enter the disk at first. Later, a repair removes the data directory.</summary>
    public Task UseOtherDiskAsync() => WithServiceAsync(async (machine, join) =>
    {
        await machine.RunAsync("sudo umask 022; mkdir -p /mnt/disk; mkdir -m 700 /srv/disk; mount --bind /srv/disk /mnt/disk");
        var refusal = await machine.TryAsync($"{join} --Quicksilver:DataDirectory=/mnt/disk/data");
        Assert.Contains("cannot write in /mnt/disk/data", refusal.Errors, StringComparison.Ordinal);
        await machine.RunAsync("sudo chmod 755 /mnt/disk");
        var said = await machine.RunAsync($"{join} --Quicksilver:DataDirectory=/mnt/disk/data");
        var unit = $"quicksilver@{NameIn(said)}";
        await machine.RunAsync($"sudo systemctl stop {unit}; mv /mnt/disk/data /mnt/disk/data.old; systemctl start {unit}");
        return said;
    });

    /// <summary>A machine with systemd joins a region, serves a new write, and is uninstalled.</summary>
    /// <param name="setUp">Gets the command to join, and returns what that has printed.</param>
    private async Task WithServiceAsync(Func<SystemdMachine, string, Task<string>> setUp)
    {
        await using var machine = await SystemdMachine.BootWithProgramsAsync(Environment.ProcessId, today.Node);
        File.Copy(site.PathOf("hosts"), machine.PathOf("/etc/hosts"), overwrite: true);
        var (address, invitation) = (site.NewPlace().Ip, await Desk.RunAsync("qs invite --region ap --uses 1"));
        var node = NameIn(await setUp(machine, $"sudo archive/{invitation.Replace("ADDRESS", address)}"));

        string? key = null;
        await Eventually.TrueAsync(async () => (key = await application.WriteAsync(site.Hub[0])) is not null, "a write", Stop);
        await Eventually.TrueAsync(
            async () => (await site.Hub[0].TryAsync($"qs get {Application.Keyspace} {key} --gateway {address}:30000")).Code == 0,
            $"the write at {node}", Stop, 2 * Eventually.Deadline);
        var said = await machine.RunAsync("sudo quicksilver uninstall --delete-data");
        Assert.Contains($"'qs node retire {node}'", said, StringComparison.Ordinal);
        await RetireAsync(node);
    }

    /// <summary>The hub refuses until it has noticed that the node is gone.</summary>
    private Task RetireAsync(string node) => Eventually.TrueAsync(
        async () => (await site.Hub[0].TryAsync($"qs node retire {node}")).Code == 0, $"the retirement of {node}", Stop,
        2 * Eventually.Deadline);

    private static string NameIn(string said) => said.Split("This machine is ")[1].Split(' ')[0];
}
