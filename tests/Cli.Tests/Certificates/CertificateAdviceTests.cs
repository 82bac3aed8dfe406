using System.Text;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Operator;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests;

/// <summary>
/// Goal: for every origin of a certificate, the printed advice brings its holder back after an expiry and after a revocation. Method:
/// the commands are taken from the message and run at a real hub. The test stands in for kubectl, and for an outside tool.
/// </summary>
public sealed class CertificateAdviceTests : IClassFixture<CertificateAdviceTests.Hub>
{
    private static readonly TimeSpan s_life = TimeSpan.FromDays(90);

    private readonly Hub _hub;

    public CertificateAdviceTests(Hub hub)
    {
        SigningHub.RequireLinux();
        _hub = hub;
    }

    public sealed class Hub() : SigningHub(network: 220);

    /// <param name="Node">Null for the administrator.</param>
    /// <param name="Finish">Does what the advice asks for beyond <c>qs</c> and <c>quicksilver</c>.</param>
    private sealed record Holder(string File, NodeSettings? Node, Func<string, Task>? Finish = null);

    public static TheoryData<string> Origins => [.. Enum.GetNames<CertificateOrigin>()];

    private static DateTimeOffset Now => TimeProvider.System.GetUtcNow();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(Origins))]
    public async Task The_first_advice_for_an_expired_certificate_works(string origin)
    {
        var holder = await MakeAsync(origin, "expired");
        var before = PeerCertificate.ReadAll(holder.File)[0];
        await (holder.Node?.Role == NodeRole.Hub ? _hub.StopAsync() : Task.CompletedTask);
        Reissued.Age(holder.File, _hub.Authority, before.NotAfter - Now + TimeSpan.FromDays(1));
        var message = holder.Node is null
            ? (await QsRun.StartAsync("status", "--certificate", holder.File, "--gateway", $"{_hub.Address}:30000")).Errors
            : (await Assert.ThrowsAsync<ConfigurationException>(
                () => SigningHub.StartAsync(holder.Node with { DataDirectory = _hub.PathOf("unused") }, TimeProvider.System))).Message;
        Assert.Contains("it has expired", message, StringComparison.Ordinal);

        var after = await FollowAsync(holder, origin, message);
        Assert.Equal(KeyId.Of(before), KeyId.Of(after.Own));
    }

    [Theory]
    [MemberData(nameof(Origins))]
    public async Task The_advice_for_a_revoked_certificate_works(string origin)
    {
        var holder = await MakeAsync(origin, "revoked");
        var before = PeerCertificate.ReadAll(holder.File)[0];

        // By its row, because qs protects the only hub member.
        var revoker = holder.Node is null ? _hub.Certificate : _hub.PathOf("admin/admin.pem");
        await using (var client = new QuicksilverClient(
            new() { Gateways = { $"{_hub.Address}:30000" }, Certificate = revoker, Deadline = Eventually.Deadline, ReportState = false },
            TimeProvider.System, NullLoggerFactory.Instance))
        {
            await client.Keyspace(AccessRows.Keyspace.Value).PutAsync(RevocationRows.Prefix + KeyId.Of(before), origin, cancellation: Stop);
        }

        await Eventually.TrueAsync(() => _hub.Node.Settings.Transport!.IsRevoked(KeyId.Of(before)), "the revocation", Stop);
        var after = await FollowAsync(holder, origin, CertificateAdvice.AfterRevocation(before, holder.File));
        Assert.NotEqual(KeyId.Of(before), KeyId.Of(after.Own));
    }

    [Fact]
    public async Task Status_and_qs_warn_with_the_command_that_ends_the_warning()
    {
        var holder = await MakeAsync(nameof(CertificateOrigin.Credentials), "ending");
        Reissued.Age(holder.File, _hub.Authority, TimeSpan.FromDays(360));
        await using var node = await SigningHub.StartAsync(holder.Node!, TimeProvider.System);
        var status = await QsRun.StartAsync(
            "status", "--certificate", _hub.PathOf("admin/admin.pem"), "--gateway", holder.Node!.GatewayText, "--timeout", "60");
        var warning =
            Assert.Single((status.Output + status.Errors).Split('\n'), line => line.Contains("only until", StringComparison.Ordinal));
        var command = Assert.Single(CommandsIn(warning));
        Assert.Equal([command], CommandsIn((await QsRun.StartAsync("certificates", "show", "--certificate", holder.File)).Errors));
        await _hub.RunAsync(command);
        await Eventually.TrueAsync(() => node.Settings.Transport!.Current.Expires > Now + s_life, "the new certificate", Stop);
    }

    [Theory]
    [InlineData("")]
    [InlineData(" node")]
    [InlineData(" hub-0")]
    public async Task Renewing_by_hand_on_a_hub_machine_replaces_the_file_that_its_node_reads(string name)
    {
        var (directory, before) = (Path.GetDirectoryName(_hub.Certificate)!, PeerCertificate.ReadAll(_hub.Certificate)[0]);
        var said = await _hub.RunAsync($"qs certificates renew{name} --directory {directory}");
        Assert.Contains($"renewed {_hub.Certificate}", said, StringComparison.Ordinal);
        var after = PeerCertificate.Load(CertificateFiles.Of(_hub.Certificate), Now).Own;
        Assert.NotEqual(before.SerialNumber, after.SerialNumber);
        Assert.Equal((before.Subject, KeyId.Of(before)), (after.Subject, KeyId.Of(after)));
        Assert.Empty(Directory.GetFiles(directory, "hub-0.*"));
    }

    [Theory]
    [InlineData(nameof(CertificateOrigin.Token), "qs invite --region")]
    [InlineData(nameof(CertificateOrigin.Credentials), "qs certificates join")]
    public async Task Renewing_by_hand_what_the_hub_has_signed_is_refused_with_the_right_command(string origin, string command)
    {
        var holder = await MakeAsync(origin, "refused");
        var copy = Path.Combine(CopyAuthority(origin), Path.GetFileName(holder.File));
        File.Copy(holder.File, copy);
        foreach (var file in new[] { holder.File, copy })
        {
            var run = await QsRun.StartAsync(
                "certificates", "renew", Path.GetFileNameWithoutExtension(file), "--directory", Path.GetDirectoryName(file)!);
            Assert.Equal(1, run.ExitCode);
            Assert.StartsWith(command, CommandsIn(run.Errors)[0], StringComparison.Ordinal);
        }
    }

    internal static List<string> CommandsIn(string message) =>
        [.. Regex.Matches(message, "'((?:qs|quicksilver|rm) [^']+)'").Select(match => match.Groups[1].Value)];

    /// <summary>Runs the advice, and checks that the holder works again.</summary>
    private async Task<PeerCertificate> FollowAsync(Holder holder, string origin, string advice)
    {
        var (hosts, printed) = (CertificateFields.HostsOf(PeerCertificate.ReadAll(holder.File)[0]), "");
        foreach (var command in CommandsIn(advice))
        {
            if (command.Split(' ') is ["rm", var file])
            {
                File.Delete(file);
                continue;
            }

            // The tests share one working directory, so relative paths are made absolute.
            var typed = Regex.Replace(command, @"(?<= )[\w-]+\.key", name => _hub.PathOf(name.Value))
                .Replace("--directory .", $"--directory {_hub.PathOf("safe")}", StringComparison.Ordinal)
                .Replace("TOKEN", printed.Split(' ').ElementAtOrDefault(2), StringComparison.Ordinal);
            printed = await _hub.RunAsync(typed);
        }

        await (holder.Finish?.Invoke(advice) ?? Task.CompletedTask);
        var after = PeerCertificate.Load(CertificateFiles.Of(holder.File), Now);
        await (holder.Node?.Role == NodeRole.Hub ? _hub.RestartAsync() : Task.CompletedTask);
        Assert.Null(_hub.Node.Settings.Transport!.Current.ProblemOf(after.Own, after.Between, Now));
        Assert.Equal(hosts, CertificateFields.HostsOf(after.Own));
        Assert.Equal(
            origin == nameof(CertificateOrigin.Unspecified) ? nameof(CertificateOrigin.ByHand) : origin,
            new HeldCertificate(after.Own, holder.File).Origin.ToString());
        await _hub.RunAsync($"qs keyspace create k{after.Own.Thumbprint.ToLowerInvariant()}");
        if (holder.Node?.Role == NodeRole.Replica)
        {
            var written = _hub.Node.Status.Position;
            await using var node = await SigningHub.StartAsync(holder.Node, TimeProvider.System);
            await Eventually.TrueAsync(() => node.Status.Position.Covers(written), "a node that follows the hub", Stop);
        }

        return after;
    }

    private async Task<Holder> MakeAsync(string name, string purpose)
    {
        var (origin, region) = (Enum.Parse<CertificateOrigin>(name), $"{purpose}-{name.ToLowerInvariant()}");
        var holder = origin switch
        {
            CertificateOrigin.HubMachine => new(_hub.Certificate, _hub.SettingsOf("hub")),
            CertificateOrigin.Administrator => new(_hub.PathOf("admin/admin.pem"), null),
            CertificateOrigin.Token => new(_hub.PathOf($"{region}/certificates/node.pem"), await _hub.JoinAsync(region)),
            CertificateOrigin.Credentials => await JoinWithCredentialsAsync(region),
            CertificateOrigin.ByHand or CertificateOrigin.Unspecified =>
                await MakeByHandAsync(region, origin == CertificateOrigin.Unspecified),
            CertificateOrigin.Operator or CertificateOrigin.JoinedOperator =>
                await OperateAsync(region, origin != CertificateOrigin.Operator),
            CertificateOrigin.OutsideTool => MakeOutside(region),
            _ => throw new ArgumentException($"Add {name} to this test."),
        };
        Assert.Equal(origin, new HeldCertificate(PeerCertificate.ReadAll(holder.File)[0], holder.File).Origin);
        return holder;
    }

    private Holder ReplicaOf(string region)
    {
        var file = Path.Combine(Directory.CreateDirectory(_hub.PathOf(region)).FullName, $"{region}-0.pem");
        File.Copy(_hub.Authority, CertificateFiles.Of(file).Authorities);
        return new(file, new()
        {
            Role = NodeRole.Replica, NodeId = NodeId.Parse($"{region}-0"), Region = RegionName.Parse(region), HotRows = LiveCluster.HotRows,
            DataDirectory = _hub.PathOf($"{region}/data"), Ports = new(Ports.Free(), Ports.Free(), Ports.Free()),
            Upstreams = [$"{_hub.Address}:30000"], Certificate = CertificateFiles.Of(file), Patience = Eventually.Deadline,
        });
    }

    private string CopyAuthority(string name)
    {
        var directory = Directory.CreateDirectory(_hub.PathOf(name)).FullName;
        Array.ForEach(
            ["ca.pem", "ca.key"], file => File.Copy(_hub.PathOf($"hub/certificates/{file}"), $"{directory}/{file}", overwrite: true));
        return directory;
    }

    private async Task<Holder> JoinWithCredentialsAsync(string region)
    {
        var (holder, credentials) = (ReplicaOf(region), _hub.PathOf($"{region}.credentials"));
        await _hub.RunAsync($"qs access add region.{region} > {credentials}");
        await _hub.RunAsync($"qs certificates join {region}-0 --host lb.example --credentials {credentials} "
            + $"--gateway {_hub.Address}:8080 --directory {_hub.PathOf(region)}");
        return holder;
    }

    /// <summary>As in the guide, the files are copied to the node, and also stay with the authority.</summary>
    private async Task<Holder> MakeByHandAsync(string region, bool isOld)
    {
        var (holder, made) = (ReplicaOf(region), CertificateFiles.Of($"{CopyAuthority("safe")}/{region}-0.pem"));
        await _hub.RunAsync($"qs certificates node {region}-0 --region {region} --host lb.example --directory {_hub.PathOf("safe")}");
        if (isOld)
        {
            Reissued.AsVersion06(made.Certificate, _hub.Authority);
        }

        File.Copy(made.Certificate, holder.File);
        File.Copy(made.Key, holder.Node!.Certificate!.Key);
        return holder with { Finish = CopyAsync };

        Task CopyAsync(string advice)
        {
            Assert.Contains($"copy {region}-0.pem from there over {holder.File}", advice, StringComparison.Ordinal);
            File.Copy(made.Certificate, holder.File, overwrite: true);
            if (advice.Contains($"together with {region}-0.key", StringComparison.Ordinal))
            {
                File.Copy(made.Key, holder.Node.Certificate.Key, overwrite: true);
            }

            return Task.CompletedTask;
        }
    }

    private Holder MakeOutside(string region)
    {
        var holder = ReplicaOf(region);
        Sign();
        return holder with { Finish = RunToolAsync };

        Task RunToolAsync(string advice)
        {
            Assert.Contains("with the tool that made it", advice, StringComparison.Ordinal);
            if (advice.Contains("with a new key", StringComparison.Ordinal))
            {
                File.Delete(holder.Node!.Certificate!.Key);
            }

            Sign();
            return Task.CompletedTask;
        }

        void Sign()
        {
            using var authority = SigningAuthority.Read(_hub.Authority);
            using var key = KeyFile.ReadOrMake(holder.Node!.Certificate!.Key);
            File.WriteAllText(
                holder.File, authority.Sign(new("prod", holder.Node.Region, holder.Node.NodeId), key, [], Now, s_life, own: null));
            Reissued.AsOutsideTool(holder.File, _hub.Authority);
        }
    }

    private async Task<Holder> OperateAsync(string region, bool isJoined)
    {
        var (holder, secret, credentialsFile) = (ReplicaOf(region), new Dictionary<string, byte[]>(), _hub.PathOf($"{region}.key"));
        await _hub.RunAsync($"qs access add region.{region} > {credentialsFile}");
        await RoundAsync();
        return holder with { Finish = RepairAsync };

        Task RepairAsync(string advice)
        {
            if (advice.Contains($"'kubectl delete secret {region}-certificates'", StringComparison.Ordinal))
            {
                secret.Clear();
            }
            else if (advice.Contains("Secret of tls.credentialsSecret", StringComparison.Ordinal))
            {
                credentialsFile = _hub.PathOf($"{region}-new.key");
            }
            else
            {
                // The operator runs again, and finds the renewal overdue.
                Assert.Contains("'kubectl logs ", advice, StringComparison.Ordinal);
                secret["issued"] = Encoding.ASCII.GetBytes($"{Encoding.ASCII.GetString(secret["issued"]).Split(' ')[0]} 0");
            }

            return RoundAsync();
        }

        async Task RoundAsync()
        {
            var own = new Dictionary<string, byte[]>
            {
                [Authority.CertificateKey] = await File.ReadAllBytesAsync(_hub.Authority, Stop),
                [Authority.PrivateKey] = await File.ReadAllBytesAsync(Path.ChangeExtension(_hub.Authority, ".key"), Stop),
            };
            using var authority = Authority.Read(own, new("authority", "authorities", "prod", s_life.Days), Now);
            using var credentials = Credentials.Read(credentialsFile);
            secret = (isJoined
                ? await new JoinedCertificates([$"{_hub.Address}:8080"], s_life.Days, TimeProvider.System)
                    .UpdateAsync(secret, credentials, [$"{region}-0"], ["*.store", "::1"], Stop)
                : new CertificateBundle(region, [$"{region}-0"], ["*.store"], s_life).Update(secret, authority, Now))!;
            foreach (var (name, bytes) in secret)
            {
                PrivateFiles.Replace(_hub.PathOf($"{region}/{name}"), Encoding.ASCII.GetString(bytes), isSecret: true);
            }
        }
    }
}
