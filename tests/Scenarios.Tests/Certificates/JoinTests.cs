using System.Net;
using System.Text;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: credentials get a certificate with their own rights and no other, which ends with them. Method: <c>qs certificates join</c> at
/// a real hub, and a node and clients that use its files.
/// </summary>
public sealed class JoinTests(LimitedCluster limited) : IClassFixture<LimitedCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => limited.Cluster;

    [Fact]
    public async Task A_region_joins_renews_shards_itself_and_is_cut_off_with_its_principal()
    {
        await AddAsync("region.sa");
        var file = limited.PathOf("region.sa/sa.pem");
        Assert.StartsWith($"made {file}, valid until", (await JoinAsync("region.sa", "sa", "--host", "sa.example.com")).Output);
        Cluster.Add("sa", like: "eu");
        Cluster.Change("sa", settings => settings with { Region = RegionName.Parse("sa"), Certificate = CertificateFiles.Of(file) });
        await Cluster.StartAsync("sa", Stop);
        await Cluster.LevelAsync("sa", Stop);

        Assert.Equal(0, (await JoinAsync("region.sa", "sa", "--days", "2")).ExitCode);
        var renewed = PeerCertificate.Load(CertificateFiles.Of(file), TimeProvider.System.GetUtcNow());
        Assert.Equal(["sa.example.com"], CertificateFields.HostsOf(renewed.Own));
        Assert.True(renewed.Expires < TimeProvider.System.GetUtcNow().AddDays(3));
        var key = KeyId.Of(renewed.Own);
        Assert.StartsWith("Run 'qs certificates join sa ", Cluster["sa"].Settings.Transport!.RenewalAdvice, StringComparison.Ordinal);

        // The revocation of a neighbour ends the admission of new machines, and nothing else.
        Assert.Equal(0, (await JoinAsync("region.sa", "sa-1")).ExitCode);
        await limited.QsAsync("certificates", "revoke", limited.PathOf("region.sa/sa-1.pem"));
        Assert.Contains("sa-1 had them and is revoked", (await JoinAsync("region.sa", "sa-2")).Errors, StringComparison.Ordinal);
        Assert.Equal(0, (await JoinAsync("region.sa", "sa")).ExitCode);
        await Cluster.LevelAsync("sa", Stop);

        string[] own = ["--certificate", file, "--timeout", "60"];
        var sharded = await Cluster.QsAsync("sa", ["region", "shard", "set", "sa", "--owners", "sa", "--copies", "1", .. own]);
        Assert.True(sharded.ExitCode == 0, sharded.Errors);
        foreach (var write in new string[][] { ["put", "quicksilver.regions", "eu", "x"], ["keyspace", "delete", "quicksilver.regions", "--yes"] })
        {
            Assert.Contains("may not change keyspace", (await Cluster.QsAsync("sa", [.. write, .. own])).Errors, StringComparison.Ordinal);
        }

        var removal = await Cluster.QsAsync("hub", ["access", "remove", "region.sa", "--certificate", limited.CertificateOf("admin")]);
        Assert.Contains("this cuts off sa.", removal.Errors, StringComparison.Ordinal);
        await Eventually.TrueAsync(() => limited.Log.Has($"with key {key} is revoked"), "closed connections", Stop);
        await limited.QsAsync("put", "flags", "later", "v");
        await Eventually.TrueAsync(() => Cluster["sa"].Status.State != "pulling", "a region that is cut off", Stop);
        Assert.True(Cluster["sa"].Status.Position.Revision < Cluster["hub"].Status.Position.Revision);
        Assert.Contains("The token is refused", (await JoinAsync("region.sa", "sa")).Errors, StringComparison.Ordinal);
        await Cluster.StopAsync("sa");

        // A region that stays silent would keep another test from switching to limited.
        await Eventually.TrueAsync(
            async () => (await Cluster.QsAsync("hub", ["node", "retire", "sa", "--certificate", limited.CertificateOf("admin")])).ExitCode == 0,
            "a retired node", Stop);
    }

    [Fact]
    public async Task A_renewal_by_root_keeps_the_owner_and_mode_of_the_files()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess, $"This needs {Needs.Root}.");
        await AddAsync("region.owned");
        Assert.Equal(0, (await JoinAsync("region.owned", "owned-0")).ExitCode);
        await ShellAsync("chown 65534:65533 * && chmod 640 *");
        Assert.Equal(0, (await JoinAsync("region.owned", "owned-0")).ExitCode);
        Assert.Equal("65534 65533 640", await ShellAsync("stat -c '%u %g %a' * | uniq"));

        async Task<string> ShellAsync(string line)
        {
            await using var shell = ChildProcess.StartFile("sh", ["-c", line], directory: limited.PathOf("region.owned"));
            Assert.True(await shell.WaitAsync(Stop) == 0, shell.Errors);
            return shell.Output.Trim();
        }
    }

    [Fact]
    public async Task A_machine_whose_row_is_lost_still_ends_with_its_credentials()
    {
        var source = await AddAsync("region.lost");
        Assert.Equal(0, (await JoinAsync("region.lost", "lost-0")).ExitCode);
        var certificate = PeerCertificate.ReadAll(limited.PathOf("region.lost/lost-0.pem"))[0];
        await limited.QsAsync("delete", AccessRows.Keyspace.Value, new MachineKey(source, KeyId.Of(certificate), "lost-0").ToString());
        bool IsRefused() =>
            Cluster["hub"].Settings.Transport!.Current.ProblemOf(certificate, [], TimeProvider.System.GetUtcNow()) is not null;
        Assert.False(IsRefused());
        await limited.QsAsync("access", "remove", "region.lost");
        await Eventually.TrueAsync(IsRefused, "the refusal", Stop);
    }

    [Theory]
    [InlineData("remove-key")]
    [InlineData("key")]
    public async Task An_application_gets_its_own_rights_until_its_key_is_removed(string command)
    {
        var name = $"shop-{command}";
        var key = await AddAsync(name, "--read", "flags");
        Assert.Equal(0, (await JoinAsync(name)).ExitCode);
        string[] own = ["--certificate", limited.PathOf($"{name}/{name}.pem")];
        Assert.Equal("of flags", (await Cluster.QsAsync("hub", ["get", "flags", "k", .. own])).Output.TrimEnd());
        Assert.NotEqual(0, (await Cluster.QsAsync("hub", ["get", "secrets", "k", .. own])).ExitCode);

        await limited.QsAsync("access", command, name, command == "key" ? "--only" : key);
        Assert.Contains($"{key}  removed key of {name}", await limited.QsAsync("certificates", "revoked"), StringComparison.Ordinal);
        await Eventually.TrueAsync(async () => (await Cluster.QsAsync("hub", ["get", "flags", "k", .. own])).ExitCode != 0, "the refusal", Stop);
    }

    [Fact]
    public async Task A_revoked_certificate_takes_its_credentials_with_it_and_a_join_neither_replaces_them_nor_sheds_a_limit()
    {
        await AddAsync("leaked", "--read", "flags");
        var beside = await QsRun.StartAsync("certificates", "join", "--credentials", limited.PathOf("leaked.key"), "--directory", limited.PathOf(""));
        Assert.Contains("would replace the credentials", beside.Errors, StringComparison.Ordinal);
        Assert.Equal(0, (await JoinAsync("leaked")).ExitCode);
        await limited.QsAsync("certificates", "revoke", limited.PathOf("leaked/leaked.pem"));
        Assert.Empty(await limited.QsAsync("access", "keys", "leaked"));

        await File.WriteAllTextAsync(limited.PathOf("empty.key"), "", Stop);
        Assert.Contains("it is empty", (await JoinAsync("empty")).Errors, StringComparison.Ordinal);

        await AddAsync("slow", "--max-writes", "1");
        Assert.Contains("do not apply to a certificate", (await JoinAsync("slow")).Errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("admin", "admin", "signs nothing for 'admin'")]
    [InlineData("region.hub", "hub-9", "signs nothing for 'region.hub'")]
    [InlineData("region.af", "eu", "'eu' is a node of region eu")]
    [InlineData("region.oc", "hub", "'hub' is a node of region hub")]
    [InlineData("region.an", "prod", "the name of the cluster")]
    [InlineData("region.me", "", "Name the node of region me")]
    [InlineData("region.in", "in-0 --host https://a:1", "Leave out scheme and port")]
    [InlineData("web", "admin", "for the application 'web'")]
    [InlineData("poser", "--host hub.example.com", "may not have hosts")]
    public async Task No_certificate_has_more_than_its_credentials(string principal, string args, string refusal)
    {
        await AddAsync(principal);
        var run = await JoinAsync(principal, args.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        Assert.Contains(refusal, run.Errors, StringComparison.Ordinal);
        Assert.False(run.ExitCode == 0 || Directory.Exists(limited.PathOf(principal)));
    }

    [Fact]
    public async Task A_certificate_ends_with_its_principal_and_none_is_signed_while_all_have_all_rights()
    {
        await AddAsync("region.brief", "--expires", "2h");
        Assert.Contains("names no host", (await JoinAsync("region.brief", "brief-0")).Errors, StringComparison.Ordinal);
        var now = TimeProvider.System.GetUtcNow();
        Assert.InRange(PeerCertificate.Load(CertificateFiles.Of(limited.PathOf("region.brief/brief-0.pem")), now).Expires, now, now.AddHours(2));
        await limited.QsAsync("access", "certificates", "log");
        try
        {
            Assert.Contains("qs access certificates limited", (await JoinAsync("region.brief", "brief-1")).Errors, StringComparison.Ordinal);
        }
        finally
        {
            await limited.QsAsync("access", "certificates", "limited");
        }
    }

    [Fact]
    public async Task Only_a_hub_member_is_believed_and_only_the_key_of_credentials_is_signed()
    {
        using var credentials = Credentials.Read(limited.PathOf("reader.key"));
        string[] members = [$"127.0.0.1:{Cluster.HttpPort("eu")}", $"127.0.0.1:{Cluster.HttpPort("hub")}"];
        Task<JoinAnswer> AskAsync(string[] at) =>
            new JoinClient(credentials, at, Eventually.Deadline, TimeProvider.System).AskAsync(new(["reader"], [], 1), Stop);
        var refusal = await Assert.ThrowsAsync<QuicksilverException>(() => AskAsync(members[..1]));
        Assert.Contains("a node of region eu, and only the hub signs", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(KeyId.Of(credentials.PublicKey), KeyId.Of(Pem.RequireCertificates((await AskAsync(members)).Certificates["reader"])[0]));

        var (address, secret) = (new Uri($"https://{members[1]}/certificates"), (await limited.QsAsync("access", "secret", "add", "reader")).Trim());
        var token = credentials.CreateToken(TimeProvider.System.GetUtcNow());
        (string Bearer, string Body, HttpStatusCode Expected)[] requests =
        [
            (secret, """{"names":["reader"],"hosts":[],"days":1}""", HttpStatusCode.Forbidden),
            (token, """{"names":[null],"hosts":[null],"days":1}""", HttpStatusCode.BadRequest),
            (token, """{"names":[null],"hosts":[],"days":1}""", HttpStatusCode.BadRequest),
            (token, "null", HttpStatusCode.BadRequest),
        ];
        foreach (var (bearer, body, expected) in requests)
        {
            using var source = new FixedToken(bearer, address.Scheme, new(credentials.Authorities, TimeProvider.System));
            using var http = new NodeHttp().Open(address, source);
            using var content = new StringContent(body, Encoding.UTF8, "application/json");
            using var response = await http.PostAsync(address, content, Stop);
            Assert.Equal(expected, response.StatusCode);
        }
    }

    /// <summary>Returns the ID of its key.</summary>
    private async Task<string> AddAsync(string principal, params string[] rights)
    {
        var text = await limited.QsAsync(["access", "add", principal, .. rights]);
        await File.WriteAllTextAsync(limited.PathOf($"{principal}.key"), text, Stop);
        using var credentials = Credentials.Parse(text);
        return KeyId.Of(credentials.PublicKey);
    }

    private Task<QsRun> JoinAsync(string principal, params string[] args) => QsRun.StartAsync(
    [
        "certificates", "join", .. args, "--credentials", limited.PathOf($"{principal}.key"), "--directory", limited.PathOf(principal),
        "--gateway", $"127.0.0.1:{Cluster.HttpPort("hub")}", "--timeout", "60",
    ]);
}
