using System.Formats.Tar;
using System.IO.Compression;
using System.Net;
using System.Text;
using System.Text.Json;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Operator;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests;

/// <summary>
/// Goal: when the operator waits for nothing, the backup job succeeds, with the least rights that the hub can give.
/// Method: its rounds against secured nodes in this process, and <c>qs</c> with the files and variables that the pod gets.
/// </summary>
public sealed class BackupAccessTests : IAsyncDisposable
{
    private const string Principal = "backup.job.store-eu";

    private static readonly TimeSpan Life = TimeSpan.FromDays(90);
    private static readonly TlsSpec Tls = new("authority", "authorities", "store", 90);
    private static readonly BackupSecret Deleted = BackupSecret.Of(null);

    private readonly TempDirectory _directory = new();
    private readonly Dictionary<string, byte[]> _authoritySecret = Authority.Generate("store", Now);
    private readonly Authority _authority;
    private readonly LiveCluster _live;
    private readonly string _certificate;
    private BackupAccess _access;
    private string[] _sources = ["hub"];

    public BackupAccessTests()
    {
        _authority = Authority.Read(_authoritySecret, Tls, Now);
        _certificate = Issue(null, "admin");
        _live = LiveCluster.Create(hubs: 1, proxied: false, Secure);
        _live.StaysLimited = true;
        _access = new(Principal, "hub", _certificate, TimeProvider.System);
    }

    private static DateTimeOffset Now => TimeProvider.System.GetUtcNow();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_job_of_an_old_hub_gives_up_its_certificate_and_then_has_one_right()
    {
        UseReleasedHub();
        await _live.StartAsync("hub", Stop);
        var early = new BackupSecret(new CertificateBundle(null, ["backup"], [], Life).Update(Deleted.Files, _authority, Now)!);
        await Eventually.TrueAsync(() => _live["hub"].Store.Progress.FeatureLevel == FeatureLevels.Baseline, "the raised level", Stop);

        // The first plan is lost in a crash. The second one keeps the certificate, because no node has accepted its key yet.
        await RoundAsync(early);
        var between = (await RoundAsync(early)).Secret;
        Assert.True(between.HasCertificate);
        await BackUpAsync(between);
        var (secret, _, warning) = await SettleAsync(between);
        Assert.Null(warning);
        Assert.Equal(["credentials", "credentials-path", "port"], secret.Files.Keys.Order(StringComparer.Ordinal));
        await BackUpAsync(secret);

        await AdministerAsync($"access grant {Principal} --read *");
        Assert.True((await SettleAsync(secret)).Secret.IsSameAs(secret));
        Assert.Equal($"{Principal}\n  backup\n", (await RunInPodAsync(secret, "access", "whoami")).Output);

        var next = Encoding.ASCII.GetString(Authority.Generate("store", Now)[Authority.CertificateKey]);
        using var trustingBoth = Authority.Read(_authoritySecret, Tls with { AlsoTrust = next }, Now);
        using var before = secret.OpenCredentials()!;
        using var after = (await RoundAsync(secret, trustingBoth)).Secret.OpenCredentials()!;
        Assert.Equal((before.PublicKey, 2), (after.PublicKey, after.Authorities.Count));

        // A deleted Secret ends its key, and a key that has ended does not come back.
        await BackUpAsync((await SettleAsync(Deleted)).Secret);
        await BackUpAsync((await SettleAsync(secret)).Secret);
        Assert.NotEqual(ExitCodes.Ok, (await RunInPodAsync(secret, "access", "whoami")).ExitCode);
    }

    [Fact(Explicit = true)]
    public async Task The_last_backup_after_the_loss_of_the_hub_has_every_write_and_the_job_goes_on_after_restores()
    {
        _live.Add("eu-1", like: "eu");
        _live.Change("eu-1", Secure);
        _sources = ["eu", "eu-1"];
        _access = new(Principal, "eu", _certificate, TimeProvider.System, [_live.Gateway("hub")]);

        // A new installation waits for its hub without a certificate.
        await Task.WhenAll(_sources.Select(node => _live.StartAsync(node, Stop)));
        for (var round = 0; round < 3; round++)
        {
            Assert.Empty((await RoundAsync(Deleted)).Secret.Files);
        }

        await _live.StartAsync("hub", Stop);
        await AdministerAsync("keyspace create flags");
        await AdministerAsync($"backup {_directory.Sub("early")}");
        var secret = (await SettleAsync(Deleted)).Secret;
        await BackUpAsync(secret);
        await _live.StopAsync("eu");
        await AdministerAsync("put flags last on");
        await _live.LevelAsync("eu-1", Stop);
        var partly = await RunInPodAsync(secret, "backup", _directory.Sub("other"), "--newest", "--timeout", "3");
        Assert.True(partly.ExitCode == ExitCodes.Ok && partly.Errors.Contains("is left out", StringComparison.Ordinal), partly.Errors);

        var last = _live["hub"].Status.Position.Revision.Value;
        await _live.StopAsync("hub");
        await _live.StopAsync("eu-1");
        await _live.StartAsync("eu", Stop);
        await AdministerAsync("replication pause --node eu --for 10m", "eu");
        partly = await RunInPodAsync(secret, "backup", _directory.Sub("backup"), "--newest", "--timeout", "3");
        Assert.Contains("may have later writes", partly.Errors, StringComparison.Ordinal);
        Assert.Equal(ExitCodes.Differs, partly.ExitCode);

        await _live.StartAsync("eu-1", Stop);
        var stale = $"qs: The backup is complete up to revision {last}, but eu-1 is not in sync with a leader of the hub, "
            + "which may have later writes. Unless the hub is lost, back up a node that is in sync.";
        Assert.True((await SettleAsync(secret)).Secret.IsSameAs(secret));
        Assert.Equal(last, await BackUpAsync(secret, errors: stale));
        Assert.True(_live["eu"].Status.Position.Revision.Value < last);
        var fallback = await SettleAsync(Deleted);
        Assert.NotNull(fallback.Warning);
        Assert.Equal(last, await BackUpAsync(fallback.Secret, errors: stale));

        // This backup is from before the principal existed.
        await AdministerAsync("replication resume --node eu", "eu");
        await RestoreAsync("early", "restored", " --accept-loss");
        await Task.WhenAll(_sources.Select(node => _live.LevelAsync(node, Stop)));
        Assert.False((await SettleAsync(fallback.Secret)).Secret.HasCertificate);
        secret = (await SettleAsync(secret)).Secret;
        await BackUpAsync(secret);

        // The copy has the key, but is another cluster.
        await Task.WhenAll(_sources.Append("hub").Select(_live.StopAsync));
        await RestoreAsync("backup", "copy", " --copy");
        _sources = ["hub"];
        await BackUpAsync((await SettleAsync(secret)).Secret, "of-copy");
    }

    private Task<BackupPlan> RoundAsync(BackupSecret secret, Authority? authority = null) => _access.NextAsync(
        secret, [.. _sources.Select(NodeOf)], authority ?? _authority, Life, Stop);

    private BackupNode NodeOf(string node) =>
        new(node, IPEndPoint.Parse(_live.Gateway(node)), new(IPAddress.Loopback, _live.HttpPort(node)));

    private async Task<BackupPlan> SettleAsync(BackupSecret secret)
    {
        var plan = new BackupPlan(secret);
        await Eventually.TrueAsync(async () => (plan = await RoundAsync(plan.Secret)).Wait is null, "ready", Stop, found: () => plan.Wait);
        return plan;
    }

    private async Task<long> BackUpAsync(BackupSecret secret, string place = "backup", string errors = "")
    {
        var run = await RunInPodAsync(secret, "backup", _directory.Sub(place), "--follow-restore", "--newest", "--json", "--timeout", "60");
        Assert.Equal(errors, run.Errors.TrimEnd());
        Assert.Equal(errors.Length == 0 ? ExitCodes.Ok : ExitCodes.Differs, run.ExitCode);
        return JsonElement.Parse(run.Output).GetProperty("revision").GetInt64();
    }

    private Task<QsRun> RunInPodAsync(BackupSecret secret, params string[] args)
    {
        var mount = Mount(secret.Files);
        string Value(string key) =>
            Encoding.ASCII.GetString(secret.Files[key]).Replace("/etc/quicksilver", mount, StringComparison.Ordinal);
        var path = Assert.Single(secret.Files.Keys, key => key.EndsWith("-path", StringComparison.Ordinal));
        var ports = _sources.Select(NodeOf).Select(node => Value("port") == "8080" ? node.Http.Port : node.Gateway.Port);
        return QsRun.StartAsync(
            [.. args, $"--{path[..^5]}", Value(path), .. ports.SelectMany(port => new[] { "-g", $"localhost:{port}" })]);
    }

    private async Task AdministerAsync(string line, string node = "hub")
    {
        var run = await _live.QsAsync(node, [.. line.Split(' '), "--certificate", _certificate]);
        Assert.True(run.ExitCode == ExitCodes.Ok, $"{line}: {run.Output}{run.Errors}");
    }

    private async Task RestoreAsync(string backup, string data, string options = "")
    {
        await AdministerAsync($"restore {_directory.Sub(backup)} {_directory.Sub(data)}{options}");
        _live.Change("hub", settings => settings with { DataDirectory = _directory.Sub(data) });
        await _live.StartAsync("hub", Stop);
    }

    /// <summary>Only data of version 0.3 gives a hub at feature level 5.</summary>
    private void UseReleasedHub()
    {
        using var file = File.OpenRead(Repository.PathOf("tests", "Upgrade.Tests", "Released", "04-afb51be3", "data.tar.gz"));
        using var content = new GZipStream(file, CompressionMode.Decompress);
        TarFile.ExtractToDirectory(content, _directory.Path, overwriteFiles: false);
        var (name, raft, path) = (NodeId.Parse("hub-0"), Ports.Free(), _directory.Sub("hub-0/raft/members"));
        var members = string.Join('\n', [.. File.ReadAllLines(path)[..^2], $"{name}=127.0.0.1:{raft}\n"]);
        File.WriteAllText(path, $"{members}hash {ChainHash.DigestOf(Encoding.ASCII.GetBytes(members))}\n");
        _live.Change("hub", settings => Secure(settings with
        {
            NodeId = name, DataDirectory = _directory.Sub("hub-0"), HubMembers = [new(name, new(IPAddress.Loopback, raft))],
        }));
    }

    private NodeSettings Secure(NodeSettings settings) =>
        LiveCluster.WithCertificate(settings, Issue(settings.Region.Value, settings.NodeId.Value));

    /// <summary>Without hosts, as no certificate has the address of a pod.</summary>
    private string Issue(string? region, string name) =>
        Path.Combine(Mount(new CertificateBundle(region, [name], [], Life).Update(Deleted.Files, _authority, Now)!), $"{name}.pem");

    private string Mount(IDictionary<string, byte[]> files)
    {
        var mount = Directory.CreateDirectory(_directory.Sub(Path.GetRandomFileName())).FullName;
        foreach (var (name, bytes) in files)
        {
            using var file = PrivateFiles.Open(Path.Combine(mount, name), new() { Mode = FileMode.Create, Access = FileAccess.Write });
            file.Write(bytes);
        }

        return mount;
    }

    public async ValueTask DisposeAsync()
    {
        await _access.DisposeAsync();
        await _live.DisposeAsync();
        _authority.Dispose();
        _directory.Dispose();
    }
}
