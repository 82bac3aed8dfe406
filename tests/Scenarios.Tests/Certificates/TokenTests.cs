using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a token admits what it was made for and nothing else, and a join can be repeated from any point. Method: <c>qs invite</c> and
/// <c>quicksilver join</c> at a real hub. Each machine is a number, with a loopback address and a folder; its node is not started.
/// </summary>
public sealed class TokenTests(LimitedCluster limited) : IClassFixture<LimitedCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_token_that_does_not_admit_gets_a_clear_refusal_and_changes_nothing()
    {
        var (expired, withdrawn) = (await InviteAsync("a --expires 1s"), await InviteAsync("a"));
        var (used, leaked, valid) = (await InviteAsync("a --uses 1"), await InviteAsync("a"), await InviteAsync("a"));
        await limited.QsAsync("invite", "withdraw", withdrawn);
        Assert.Equal("a-0", await AdmitAsync(1, used));
        await limited.QsAsync("certificates", "revoke", await AdmitAsync(2, leaked));
        await Eventually.TrueAsync(
            async () => (await limited.QsAsync("invite", "list")).Contains(" expired", StringComparison.Ordinal), "the end", Stop);

        var (parts, pin) = (JoinToken.Parse(valid), JoinToken.PinOf(PeerCertificate.ReadAll(limited.CertificateOf("ca"))[0]));
        (string Arguments, string Refusal)[] cases =
        [
            (expired, "has expired at"), (withdrawn, "it was withdrawn"), (used, "is used up"), (leaked, "a-1 had it and is revoked"),
            (new JoinToken("a", parts.Hubs, ["another"], parts.Secret).Format(), "of another cluster"),
            (new JoinToken("b", parts.Hubs, [pin], parts.Secret).Format(), "admits only to region a"),
            (new JoinToken("hub", parts.Hubs, [pin], parts.Secret).Format(), "admits only to region a"),
            ($"{valid} --name a-0", "--region a --replace a-0"), ($"{valid} --name eu", "'eu' is taken"),
            ($"{valid} --name hub", "'hub' is taken"),
            ($"{valid} --host {AddressOf(1)}", "is the address of a-0"), ($"{valid} --host *.example.com", "without a wildcard"),
            ($"{valid} --Quicksilver:Ports:Http=none", "Ports:Http"), (valid[2..], "neither a file nor a token"),
            .. Enumerable.Range(JoinToken.Prefix.Length, valid.Length - JoinToken.Prefix.Length)
            .Select(length => (valid[..length], "cut short")),
        ];
        var before = await limited.QsAsync("scan", AccessRows.Keyspace.Value);
        foreach (var (arguments, refusal) in cases)
        {
            var (code, said) = await RunAsync(3, $"join {arguments}");
            Assert.Contains(refusal, said, StringComparison.Ordinal);
            Assert.DoesNotContain(valid[8..40], said, StringComparison.Ordinal);
            Assert.Equal((ExitCode.Configuration, false), (code, Directory.Exists(PathOf(3))));
        }

        Assert.Equal(before, await limited.QsAsync("scan", AccessRows.Keyspace.Value));
        Assert.Contains(
            "cannot become a node of region b", (await RunAsync(1, $"join {await InviteAsync("b")}")).Said, StringComparison.Ordinal);
        Assert.Matches("key of this machine is revoked.*--region a --replace a-1", (await RunAsync(2, $"join {valid}")).Said);
        Assert.Equal("a-1", await AdmitAsync(2, await InviteAsync("a --replace a-1")));
    }

    /// <summary>A folder in the place of a file's temporary name ends the command just before that file, with no cleaning up.</summary>
    [Theory]
    [InlineData(10, "--region c --uses 1", "c-0")]
    [InlineData(11, "--hub", "hub-0")]
    [InlineData(12, null, "hub-0")]
    public async Task A_command_that_ends_before_any_of_its_files_can_be_repeated(int machine, string? invitation, string name)
    {
        var command = invitation is null
            ? "init other"
            : $"join {(await limited.QsAsync(["invite", .. invitation.Split(' ')])).Split(' ')[2]}";
        string[] ofHub =
            ["certificates/ca.key", "admin/admin.key", "admin/ca.pem", "admin/admin.pem", "admin/gateways", "admin/members-file"];
        string[] ofAll =
            ["certificates/node.key", "certificates/hub.json", "certificates/ca.pem", "certificates/node.pem", "settings.json"];
        var files = ofAll.Concat(name == "hub-0" ? ofHub : []).Select(file => PathOf(machine, file)).ToList();
        var obstacles = files.ConvertAll(file => Directory.CreateDirectory($"{file}.partial").FullName);
        while (obstacles.Count > 0)
        {
            var (code, said) = await RunAsync(machine, command);
            var met = obstacles.Find(said.Contains);
            Assert.True(code == ExitCode.Error && met is not null, said);
            obstacles.Remove(met);
            Directory.Delete(met);
            await File.WriteAllTextAsync(met, "half a file", Stop);
        }

        for (var repetition = 0; repetition < 2; repetition++)
        {
            Assert.StartsWith($"This machine is {name} ", (await RunAsync(machine, command)).Said, StringComparison.Ordinal);
            Assert.Equal(name, CertificateOf(machine).Name.Name.Value);
        }

        Assert.Equal(files.Order(), Directory.GetFiles(PathOf(machine), "*", SearchOption.AllDirectories).Order());
        if (invitation == "--hub")
        {
            File.Delete(PathOf(machine, "certificates/node.pem"));
            Assert.Contains("would make a second one", (await RunAsync(machine, "init prod")).Said, StringComparison.Ordinal);
            await limited.QsAsync("hub", "remove", name);
        }
    }

    [Fact]
    public async Task Machines_that_join_at_once_get_different_names_and_a_replacement_revokes_only_its_predecessor()
    {
        var token = await InviteAsync("d");
        var names = await Task.WhenAll(Enumerable.Range(20, 4).Select(machine => Task.Run(() => AdmitAsync(machine, token), Stop)));
        Assert.Equal(["d-0", "d-1", "d-2", "d-3"], names.Order());

        var replaced = KeyId.Of(CertificateOf(20).Own);
        Directory.Delete(PathOf(20), recursive: true);
        Assert.Equal(names[0], await AdmitAsync(20, await InviteAsync($"d --replace {names[0]}")));
        var revoked = await limited.QsAsync("certificates", "revoked");
        Assert.Contains(replaced, revoked, StringComparison.Ordinal);
        Assert.All(
            Enumerable.Range(20, 4),
            machine => Assert.DoesNotContain(KeyId.Of(CertificateOf(machine).Own), revoked, StringComparison.Ordinal));
        Assert.Equal("d-4", await AdmitAsync(24, token));
    }

    [Fact]
    public async Task A_hub_machine_is_revoked_by_name_only_after_it_has_left()
    {
        var token = (await limited.QsAsync("invite", "--hub")).Split(' ')[2];
        var name = await AdmitAsync(50, $"{token} --name lost");
        var key = KeyId.Of(CertificateOf(50).Own);
        var refused = await limited.Cluster.QsAsync("hub", "certificates", "revoke", name, "--certificate", limited.CertificateOf("admin"));
        await limited.QsAsync("hub", "remove", name);
        await limited.QsAsync("certificates", "revoke", name, "--undo");
        Assert.Equal(1, refused.ExitCode);
        Assert.Contains($"Run 'qs hub remove {name}' first", refused.Errors, StringComparison.Ordinal);

        var credentials = limited.PathOf("revoker.key");
        await File.WriteAllTextAsync(credentials, await limited.QsAsync("access", "add", "revoker", "--access"), Stop);
        var http = $"127.0.0.1:{limited.Cluster.HttpPort("hub")}";
        var unsure = await limited.Cluster.QsAsync("hub", "certificates", "revoke", name, "--credentials", credentials, "--gateway", http);
        Assert.Matches($"could not check.*'qs certificates revoke {key}'", unsure.Errors);
        Assert.DoesNotContain(key, await limited.QsAsync("certificates", "revoked"), StringComparison.Ordinal);
        Assert.Contains($"revoked key {key}", await limited.QsAsync("certificates", "revoke", name), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_right_to_change_access_invites_no_hub_machine()
    {
        var (secret, real) = (JoinToken.NewSecret(), JoinToken.Parse(await InviteAsync("e")));
        var history = limited.Cluster["hub"].Status.Position.History.ToString();
        var forged = new Invitation("hub", JoinToken.HashOf(secret), TimeProvider.System.GetUtcNow().AddHours(1), history);
        var token = new JoinToken("hub", real.Hubs, [JoinToken.PinOf(PeerCertificate.ReadAll(limited.CertificateOf("ca"))[0])], secret);
        await using var client = limited.Connect("admin", "hub");
        foreach (var row in new[] { forged, forged.SignedBy(limited.TransportOf("operator").Current) })
        {
            var key = JoinRows.InvitationPrefix + JoinToken.IdOf(secret);
            await client.Keyspace(AccessRows.Keyspace.Value).PutAsync(key, JoinRows.Write(row), cancellation: Stop);
            Assert.Contains("that has all rights", (await RunAsync(30, $"join {token.Format()}")).Said, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_renewal_keeps_name_hosts_and_key_and_is_only_for_a_machine_that_has_joined()
    {
        await AdmitAsync(40, $"{await InviteAsync("f")} --host f.example.com");
        var (hub, before) = (HubFile.Read(PathOf(40, "certificates/hub.json")).Current, CertificateOf(40).Own);
        using var transport = new PeerTransport(CertificateFiles.Of(PathOf(40, "certificates/node.pem")), TimeProvider.System, Assert.Fail);
        var after = Pem.RequireCertificates((await RenewAsync(transport, hub)).Certificate)[0];
        Assert.Equal((PeerName.Of(before), KeyId.Of(before), before.Subject), (PeerName.Of(after), KeyId.Of(after), after.Subject));
        Assert.Equal(["f.example.com", AddressOf(40)], CertificateFields.HostsOf(after));
        foreach (var byHand in new[] { "ap", "admin" })
        {
            var refusal = await Assert.ThrowsAsync<QuicksilverException>(() => RenewAsync(limited.TransportOf(byHand), hub));
            Assert.Equal(QuicksilverErrorCode.AccessDenied, refusal.Code);
        }
    }

    [Fact]
    public void An_address_may_try_ten_unknown_tokens_a_minute()
    {
        var time = new Microsoft.Extensions.Time.Testing.FakeTimeProvider();
        var (limit, address) = (new AttemptLimit(time), System.Net.IPAddress.Loopback);
        limit.Take(address);
        limit.GiveBack(address);
        Enumerable.Repeat(address, 10).ToList().ForEach(limit.Take);
        Assert.Throws<QuicksilverException>(() => limit.Take(address));
        limit.Take(System.Net.IPAddress.IPv6Loopback);
        time.Advance(TimeSpan.FromMinutes(1));
        limit.Take(address);
    }

    private static string AddressOf(int machine) => $"127.203.0.{machine}";

    private string PathOf(int machine, string file = "") => Path.Combine(limited.PathOf($"machine-{machine}"), file);

    private PeerCertificate CertificateOf(int machine) =>
        PeerCertificate.Load(CertificateFiles.Of(PathOf(machine, "certificates/node.pem")), TimeProvider.System.GetUtcNow());

    private async Task<string> InviteAsync(string region) =>
        (await limited.QsAsync(["invite", "--region", .. region.Split(' ')])).Split(' ')[2];

    /// <summary>Retries while the hub is unavailable, as a node does.</summary>
    private static Task<MachineFiles> RenewAsync(PeerTransport transport, KnownHub hub) =>
        Eventually.AnswerAsync(() => HubHttp.RenewAsync(transport, hub, Stop), "the hub's answer to a renewal", Stop);

    /// <summary>Returns the name of the node.</summary>
    private async Task<string> AdmitAsync(int machine, string arguments)
    {
        var (code, said) = await RunAsync(machine, $"join {arguments}");
        Assert.True(code == 0, said);
        return CertificateOf(machine).Name.Name.Value;
    }

    private async Task<(int Code, string Said)> RunAsync(int machine, string command)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "This needs Linux, where all of 127.0.0.0/8 is loopback.");
        await using var said = new StringWriter();
        string[] args = [.. command.Split(' '), "--address", AddressOf(machine), "--directory", PathOf(machine).TrimEnd('/')];
        return (await MachineSetup.RunAsync(args, said, said, _ => PathOf(machine, "login.json")), said.ToString());
    }
}
