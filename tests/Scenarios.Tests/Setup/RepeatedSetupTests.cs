using System.Text.RegularExpressions;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a repeated <c>init</c> or <c>join</c> keeps earlier choices, and changes only what differs. Method: the commands run against
/// one real hub, and the files are compared before and after them.
/// </summary>
public sealed class RepeatedSetupTests(RepeatedSetupTests.Network network) : IClassFixture<RepeatedSetupTests.Network>
{
    public sealed class Network : IAsyncLifetime
    {
        private int _machines = 1;

        internal SetupMachine Hub { get; } = new("127.214.0.1");

        public string NextAddress() => $"127.214.0.{++_machines}";

        public async ValueTask InitializeAsync() => await (OperatingSystem.IsLinux() ? Hub.SetUpAsync("init prod") : Task.CompletedTask);

        public ValueTask DisposeAsync() => Hub.DisposeAsync();
    }

    /// <summary>Every command has --directory, and <see cref="RejoinTests"/> repeats --authority-key.</summary>
    public static MatrixTheoryData<string, bool> Options => new(
        Regex.Matches(SetupArguments.Help, @"(?m)^  (--[\w-]+)").Select(match => match.Groups[1].Value)
            .Except(["--directory", "--authority-key"]),
        [false, true]);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(Options))]
    public async Task An_option_survives_a_repeat_and_a_new_certificate(string option, bool isHub)
    {
        await using var machine = NewMachine();
        var given = option switch
        {
            "--address" => $"--address {network.NextAddress()}",
            "--name" => "--name chosen",
            "--host" => "--host Balancer.example.test --host 2001:DB8:0::1",
            "--raft-port" => "--raft-port 32001",
            "--Quicksilver" => $"--Quicksilver:Ports:Http=8443 --Quicksilver:DataDirectory={machine.PathOf("disk")}",
            _ => throw new InvalidOperationException($"Add an example of {option}."),
        };
        var command = await CommandAsync(isHub);
        await machine.ChangeAsync($"{command} --address {machine.Address} {given}");
        var before = Choices();
        await machine.KeepAsync($"{command} {given}");
        await machine.KeepAsync(command);
        foreach (var days in new[] { -2, 2 })
        {
            SignForOneDay(machine, isHub ? machine : network.Hub, TimeProvider.System.GetUtcNow().AddDays(days));
            Assert.EndsWith("Changed: certificate.", await machine.ChangeAsync(await CommandAsync(isHub)), StringComparison.Ordinal);
            Assert.Equal(before, Choices());
        }

        string Choices() => $"{machine.Certificate.Name} {string.Join(' ', machine.Hosts)} {machine.Settings.RaftEndpoint} "
            .ToUpperInvariant() + File.ReadAllText(machine.PathOf("settings.json"));
    }

    [Fact]
    public async Task A_valid_token_is_needed_only_for_a_new_host_or_address()
    {
        await using var machine = NewMachine();
        var hub = network.Hub;
        var (expired, used) = (await hub.InviteAsync("--region eu --expires 1s"), await hub.InviteAsync("--region eu --uses 1"));
        var (withdrawn, fresh) = (await CommandAsync(isHub: false), await CommandAsync(isHub: false));
        await hub.QsAsync($"invite withdraw {withdrawn.Split(' ')[1]}");
        await machine.ChangeAsync($"{used} --address {machine.Address}");
        await Eventually.TrueAsync(
            async () => (await hub.QsAsync("invite list")).Contains(" expired", StringComparison.Ordinal), "the end", Stop);
        var ofFormerAuthority = new JoinToken("eu", JoinToken.Parse(fresh).Hubs, ["former"], JoinToken.NewSecret());
        var rows = await hub.QsAsync($"scan {AccessRows.Keyspace}");
        string[] commands = [expired, used, withdrawn, $"join {machine.PathOf("deleted")}", $"join {ofFormerAuthority.Format()}"];
        foreach (var command in commands)
        {
            await machine.KeepAsync(command);
            await machine.RefuseAsync($"{command} --host new.example.test", "needs a new certificate.*qs invite");
            await machine.RefuseAsync($"{command} --address {network.NextAddress()}", "needs a new certificate.*qs invite");
        }

        Assert.DoesNotContain("warning", await machine.KeepAsync(fresh), StringComparison.Ordinal);
        Assert.Equal(rows, await hub.QsAsync($"scan {AccessRows.Keyspace}"));
    }

    [Fact]
    public async Task A_differing_setting_is_applied_and_edits_comments_and_links_stay()
    {
        await using var machine = NewMachine();
        await machine.ChangeAsync($"{await CommandAsync(isHub: false)} --address {machine.Address}");
        var (link, file) = (machine.PathOf("settings.json"), machine.PathOf("managed.json"));
        var edited = (await File.ReadAllTextAsync(link, Stop))
            .Replace("\"Role\"", "// Für the proxy.\n\"ports\": { \"Http\": 8443 }, \"Upstreams\": [\"127.214.0.1:30000\"], \"Role\"");
        await File.WriteAllTextAsync(file, edited, Stop);
        File.Delete(link);
        File.CreateSymbolicLink(link, "managed.json");
        await machine.KeepAsync("join gone --Quicksilver:Ports:Http=8443");
        await machine.RefuseAsync("join gone --Quicksilver:Ports:Http=none", "Ports:Http");

        Assert.Contains(
            "must be restarted", await machine.ChangeAsync("join gone --Quicksilver:Ports:Http=8444"), StringComparison.Ordinal);
        Assert.Equal(edited.Replace(": 8443", ": \"8444\""), await File.ReadAllTextAsync(file, Stop));
        await machine.ChangeAsync("join gone --Quicksilver:Ports:Gateway=30001");
        Assert.Equal((30001, 8444), (machine.Settings.Ports.Gateway, machine.Settings.Ports.Http));
        Assert.Equal("managed.json", new FileInfo(link).LinkTarget);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task An_interrupted_move_drops_the_old_address_and_remembers_the_restart(bool isHub, bool isEditedFirst)
    {
        await using var machine = NewMachine();
        await machine.ChangeAsync($"{await CommandAsync(isHub)} --address {machine.Address} --host 192.0.2.1 --host lb.example.test");
        var (address, settings) = (network.NextAddress(), machine.PathOf("settings.json"));
        if (isEditedFirst)
        {
            await File.WriteAllTextAsync(settings, (await File.ReadAllTextAsync(settings, Stop)).Replace(machine.Address, address), Stop);
        }

        var command = $"{await CommandAsync(isHub)} --address {address} --raft-port 32001";
        Assert.Contains("must be restarted", await InterruptEverywhereAsync(machine, command), StringComparison.Ordinal);
        Assert.Equal([address, "192.0.2.1", "lb.example.test"], machine.Hosts);
        Assert.Equal(isHub ? $"{address}:32001" : null, machine.Settings.RaftEndpoint?.ToString());
        await machine.KeepAsync(command);
    }

    [Fact]
    public async Task A_revoked_replica_is_told_so_and_returns_by_the_advice_with_a_new_key()
    {
        await using var machine = NewMachine();
        var first = await CommandAsync(isHub: false);
        await machine.ChangeAsync($"{first} --address {machine.Address} --name leaked");
        var key = KeyId.Of(machine.Certificate.Own);
        await network.Hub.QsAsync("certificates revoke leaked");
        await Eventually.TrueAsync(async () => (await machine.TryAsync("join gone")).Code != 0, "the revocation", Stop);
        var advice = "";
        foreach (var command in new[] { "join gone", await CommandAsync(isHub: false), first })
        {
            advice = await machine.RefuseAsync(command, "leaked is revoked.*--replace leaked");
        }

        await InterruptEverywhereAsync(machine, await network.Hub.FollowAsync(advice));
        Assert.NotEqual(key, KeyId.Of(machine.Certificate.Own));
        Assert.DoesNotContain("warning", await machine.KeepAsync(first), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Init_follows_each_step_of_a_new_authority()
    {
        await using var machine = NewMachine();
        await machine.ChangeAsync($"init prod --address {machine.Address}");
        CertificateAuthority.Create(machine.PathOf("new"), "prod", TimeProvider.System);
        var authority = await File.ReadAllTextAsync(machine.PathOf("new/ca.pem"), Stop);
        await File.AppendAllTextAsync(machine.PathOf("certificates/ca.pem"), authority, Stop);
        File.Copy(machine.PathOf("new/ca.key"), machine.PathOf("certificates/ca.key"), overwrite: true);
        Assert.EndsWith("Changed: certificate, files of qs.", await machine.ChangeAsync("init prod"), StringComparison.Ordinal);
        await File.WriteAllTextAsync(machine.PathOf("certificates/ca.pem"), authority, Stop);
        Assert.EndsWith("Changed: files of qs.", await machine.ChangeAsync("init prod"), StringComparison.Ordinal);
        Assert.Single(PeerCertificate.ReadAll(machine.PathOf("admin/ca.pem")));
        await machine.KeepAsync("init prod");
    }

    [Fact]
    public async Task A_new_file_system_counts_as_empty_and_a_node_never_leaves_its_data_behind()
    {
        await using var machine = NewMachine();
        Directory.CreateDirectory(machine.PathOf("hub-0/lost+found"));
        Assert.Contains("new, empty cluster", await machine.SetUpAsync("init prod"), StringComparison.Ordinal);
        Assert.DoesNotContain("warning", await machine.KeepAsync("init prod"), StringComparison.Ordinal);
        await machine.RefuseAsync($"init prod --Quicksilver:DataDirectory={machine.PathOf("disk")}", "move the data");
    }

    private SetupMachine NewMachine()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "This needs Linux, where all of 127.0.0.0/8 is loopback.");
        return new(network.NextAddress());
    }

    private async Task<string> CommandAsync(bool isHub) => isHub ? "init other" : await network.Hub.InviteAsync("--region eu");

    private static void SignForOneDay(SetupMachine machine, SetupMachine hub, DateTimeOffset from)
    {
        using var issuerKey = PeerCertificate.ReadPrivateKey(hub.PathOf("certificates/ca.key"));
        using var key = KeyFile.ReadOrMake(machine.PathOf("certificates/node.key"));
        using var signed = CertificateSigning.Sign(
            PeerCertificate.ReadAll(hub.PathOf("certificates/ca.pem"))[0], issuerKey, machine.Certificate.Name, key,
            CertificateFields.HostsOf(machine.Certificate.Own), from, TimeSpan.FromDays(1), CertificateFields.RenewalMark);
        File.WriteAllText(machine.PathOf("certificates/node.pem"), signed.ExportCertificatePem());
    }

    /// <summary>A folder in the place of a file's temporary name ends the command just before that file.</summary>
    private static async Task<string> InterruptEverywhereAsync(SetupMachine machine, string command)
    {
        var obstacles = Directory.GetFiles(machine.PathOf(""), "*", SearchOption.AllDirectories)
            .Concat([machine.PathOf("certificates/restart-due"), machine.PathOf("certificates/node.key.next")])
            .Select(file => Directory.CreateDirectory($"{file}.partial").FullName).ToList();
        while (true)
        {
            var (code, said) = await machine.TryAsync(command);
            if (obstacles.Find(said.Contains) is not { } met)
            {
                Assert.True(code == 0, said);
                return said;
            }

            Directory.Delete(met);
        }
    }
}
