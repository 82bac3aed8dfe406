using System.Collections.Concurrent;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: keys, certificates and the authority are replaced without a restart, and what is revoked stays revoked after a restore. Method: the steps of the
/// manual in one secured cluster. The test makes nodes and clients read their files, instead of waiting for it.
/// </summary>
public sealed class RevocationTests : IAsyncLifetime
{
    private readonly TempDirectory _directory = new();
    private readonly ReloadClock _clock = new();
    private readonly List<QuicksilverClient> _clients = [];
    private LiveCluster _cluster = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string PathOf(string file) => _directory.Sub(file);

    public async ValueTask InitializeAsync()
    {
        var authority = CertificateAuthority.Create(PathOf("ca"), "prod", TimeProvider.System);
        authority.IssueApplication("admin", CertificateAuthority.DefaultLife).Dispose();
        authority.IssueApplication("shop", CertificateAuthority.DefaultLife).Dispose();
        _cluster = await LiveCluster.StartAsync(Stop, change: settings =>
        {
            authority.IssueNode(settings.NodeId.Value, settings.Region.Value, [], CertificateAuthority.DefaultLife).Dispose();
            return settings with
            {
                Certificate = CertificateFiles.Of(PathOf($"ca/{settings.NodeId}.pem")),
                Keyspaces = settings.NodeId.Value == "us" && Subscription.TryCreate(["flags"], out var some, out _) ? some : Subscription.All,
            };
        });
        await QsAsync("keyspace", "create", "flags");
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_clients.Select(client => client.DisposeAsync().AsTask()));
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    private async Task<QsRun> QsAsync(int code, params string[] args)
    {
        var run = await _cluster.QsAsync("hub", [.. args, "--certificate", PathOf("ca/admin.pem")]);
        Assert.True(run.ExitCode == code, $"qs {string.Join(' ', args)} exited with {run.ExitCode}: {run.Output}{run.Errors}");
        return run;
    }

    private async Task<string> QsAsync(params string[] args) => (await QsAsync(0, args)).Output;

    private async Task SaveAsync(string file, params string[] args) => await File.WriteAllTextAsync(PathOf(file), await QsAsync(args), Stop);

    private IKeyspace Connect(string node, QuicksilverClientOptions options)
    {
        options.Deadline = Eventually.Deadline;
        options.Gateways.Add(options.Credentials is null ? _cluster.Gateway(node) : $"127.0.0.1:{_cluster.HttpPort(node)}");
        _clients.Add(new(options, _clock, NullLoggerFactory.Instance));
        return _clients[^1].Keyspace("flags");
    }

    private static async Task WorksAsync(IKeyspace flags) => await flags.PutAsync("k", "v", cancellation: Stop);

    private static Task RefusedAsync(IKeyspace flags, string why)
    {
        string? found = null;
        return Eventually.TrueAsync(
            async () =>
            {
                var failure = await Record.ExceptionAsync(async () => await flags.GetAsync("k", ReadOptions.Eventual with { Deadline = TimeSpan.FromMilliseconds(300) }, Stop));
                return (found = failure?.Message)?.Contains(why, StringComparison.Ordinal) == true;
            },
            $"'{why}'", Stop, found: () => found);
    }

    private void ReloadAll()
    {
        Array.ForEach(["hub", "eu", "us"], node => _cluster[node].Settings.Transport!.Look());
        _clock.Reload();
    }

    /// <summary>Copies a certificate with its key and authorities, as its owner or a thief has it.</summary>
    private string Copy(string name, string to)
    {
        Directory.CreateDirectory(PathOf(to));
        Array.ForEach([$"{name}.pem", $"{name}.key", "ca.pem"], file => File.Copy(PathOf($"ca/{file}"), PathOf($"{to}/{file}")));
        return PathOf($"{to}/{name}.pem");
    }

    [Fact]
    public async Task Key_certificate_and_authority_are_replaced_and_the_old_ones_are_rejected()
    {
        await ReplaceKeyAsync();
        await ReplaceCertificateAsync();
        await ReplaceAuthorityAsync();
    }

    private async Task ReplaceKeyAsync()
    {
        await QsAsync(3, "access", "remove", "web");
        await SaveAsync("web.key", "access", "add", "web", "--read", "flags", "--write", "flags");
        await _cluster.LevelAsync("eu", Stop);
        File.Copy(PathOf("web.key"), PathOf("old.key"));
        var (web, old) = (Connect("eu", new() { Credentials = PathOf("web.key") }), Connect("eu", new() { Credentials = PathOf("old.key") }));
        await Task.WhenAll(WorksAsync(web), WorksAsync(old));

        // A file that is half written changes nothing.
        var next = await QsAsync("access", "key", "web");
        await _cluster.LevelAsync("eu", Stop);
        await File.WriteAllTextAsync(PathOf("web.key"), next[..next.IndexOf("-----BEGIN CERTIFICATE", StringComparison.Ordinal)], Stop);
        _clock.Reload();
        await WorksAsync(web);
        await File.WriteAllTextAsync(PathOf("web.key"), next, Stop);
        _clock.Reload();

        var keys = (await QsAsync("access", "keys", "web")).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Contains($"key: {keys[1]}\n", next, StringComparison.Ordinal);
        await QsAsync("access", "remove-key", "web", PathOf("old.key"));
        await RefusedAsync(old, "token is refused");
        await WorksAsync(web);

        await QsAsync("guard", "set", "other", "--not-empty", "--yes");
        string[][] mistyped =
        [
            ["access", "remove", "wbe"], ["access", "remove", "web", "--role"], ["access", "remove-key", "wbe", keys[1]], ["access", "remove-key", "web", keys[0]],
            ["access", "secret", "remove", "wbe", "3f9a1c07"], ["guard", "remove", "ohter"], ["certificates", "revoke", PathOf("ca/shop.pem"), "--undo"],
        ];
        foreach (var command in mistyped)
        {
            await QsAsync(3, command);
        }

        Assert.Equal($"{keys[1]}\n", await QsAsync("access", "keys", "web"));
    }

    private async Task ReplaceCertificateAsync()
    {
        var stolen = Copy("shop", "stolen");
        var (shop, thief) = (Connect("eu", new() { Certificate = PathOf("ca/shop.pem") }), Connect("eu", new() { Certificate = stolen }));
        using var handler = new HttpClientHandler { ServerCertificateCustomValidationCallback = static (_, _, _, _) => true };
        handler.ClientCertificates.Add(X509Certificate2.CreateFromPemFile(stolen, Path.ChangeExtension(stolen, "key")));
        using var browser = new HttpClient(handler);
        await Task.WhenAll(WorksAsync(shop), WorksAsync(thief));
        using var watch = await browser.GetStreamAsync(new Uri($"https://127.0.0.1:{_cluster.HttpPort("hub")}/v1/flags?watch"), Stop);

        // A pause does not delay a revocation.
        await QsAsync("replication", "pause", "--node", "eu");
        Assert.Equal("cert:admin", _cluster["eu"].Status.Steering?.Pause?.By);
        await QsAsync("certificates", "renew", "shop", "eu", "--new-key", "--directory", PathOf("ca"));
        ReloadAll();
        Assert.Contains("connects with it", (await QsAsync(1, "certificates", "revoke", PathOf("ca/admin.pem"))).Errors, StringComparison.Ordinal);
        foreach (var replaced in Directory.GetFiles(PathOf("ca/replaced")))
        {
            await QsAsync("certificates", "revoke", replaced);
        }

        // Also at a node that does not replicate the access keyspace.
        await RefusedAsync(Connect("us", new() { Certificate = stolen }), "does not accept the certificate");
        await RefusedAsync(thief, "does not accept the certificate");
        await Assert.ThrowsAnyAsync<IOException>(() => watch.CopyToAsync(Stream.Null, Stop).WaitAsync(Eventually.Deadline, Stop));
        await WorksAsync(shop);
        Assert.Contains("quicksilver://prod/shop", await QsAsync("certificates", "revoked"), StringComparison.Ordinal);

        await QsAsync("replication", "resume", "--node", "eu");
        await QsAsync("certificates", "revoke", stolen, "--undo");
        await Eventually.TrueAsync(async () => await Record.ExceptionAsync(() => WorksAsync(thief)) is null, "a certificate that is accepted again", Stop);
    }

    private async Task ReplaceAuthorityAsync()
    {
        var left = Copy("shop", "left");
        var (web, old) = (Connect("eu", new() { Credentials = PathOf("web.key"), Authorities = PathOf("ca/ca.pem") }), Connect("hub", new() { Certificate = left }));
        File.Copy(PathOf("web.key"), PathOf("appended.key"));
        var appended = Connect("eu", new() { Credentials = PathOf("appended.key") });
        await Task.WhenAll(WorksAsync(web), WorksAsync(appended), WorksAsync(old));
        await QsAsync("certificates", "init", "prod", "--from", PathOf("ca"), "--directory", PathOf("new"));
        Assert.Contains("authority", (await QsAsync(1, "certificates", "revoke", PathOf("new/shop.pem"))).Errors, StringComparison.Ordinal);
        foreach (var file in new[] { "ca/ca.pem", "left/ca.pem", "appended.key" })
        {
            await File.AppendAllTextAsync(PathOf(file), await File.ReadAllTextAsync(PathOf("new/ca.pem"), Stop), Stop);
        }

        ReloadAll();
        foreach (var file in Directory.GetFiles(PathOf("new")).Where(file => Path.GetFileNameWithoutExtension(file) != "ca"))
        {
            File.Copy(file, PathOf($"ca/{Path.GetFileName(file)}"), overwrite: true);
        }

        ReloadAll();
        await WorksAsync(old);
        File.Copy(PathOf("new/ca.pem"), PathOf("ca/ca.pem"), overwrite: true);
        ReloadAll();
        await RefusedAsync(old, "does not accept the certificate");
        await WorksAsync(web);

        // On a new connection the client sees the node's new certificate.
        await _cluster.StopAsync("eu");
        await _cluster.StartAsync("eu", Stop);
        await Task.WhenAll(WorksAsync(web), WorksAsync(appended));
    }

    [Fact]
    public async Task Restore_keeps_later_revocations_and_lists_the_principals_that_it_brings_back()
    {
        async Task<string> BackUpAsync(params string[] options) =>
            JsonSerializer.Deserialize<JsonElement>(await QsAsync(["backup", PathOf("backup"), "--json", .. options])).GetProperty("revision").ToString();
        Task<string> RestoreAsync(string data, string at, params string[] options) => QsAsync(["restore", "--accept-loss", PathOf("backup"), PathOf(data), "--at", at, .. options]);
        async Task StartOnAsync(string data)
        {
            await _cluster.StopAsync("hub");
            _cluster.Change("hub", settings => settings with { DataDirectory = PathOf(data) });
            await _cluster.StartAsync("hub", Stop);
        }

        var beforeRights = await BackUpAsync();
        await SaveAsync("leaked.key", "access", "add", "leaked", "--read", "flags");
        await SaveAsync("old.key", "access", "add", "web", "--read", "flags", "--write", "flags");
        await SaveAsync("web.key", "access", "key", "web");
        var secret = (await QsAsync("access", "secret", "add", "web"))[4..12];
        var beforeDamage = await BackUpAsync();
        await QsAsync("access", "add", "intruder", "--access");
        await QsAsync("access", "remove", "leaked");
        Assert.Contains("(1 left)", await QsAsync("access", "remove-key", "web", PathOf("old.key")), StringComparison.Ordinal);
        await QsAsync("certificates", "revoke", PathOf("ca/shop.pem"));
        await BackUpAsync();
        var key = (await QsAsync("access", "keys", "web")).Trim();

        var said = await RestoreAsync("restored", beforeDamage);
        Assert.Contains("kept a later revocation: principal/leaked is removed\n", said, StringComparison.Ordinal);
        Assert.Equal([$"The restore includes principal web, with keys {key}; with secrets {secret}"], said.Split('\n').Where(line => line.StartsWith("The restore includes", StringComparison.Ordinal)));
        Assert.Contains("The restore includes principal leaked", await RestoreAsync("ignored", beforeDamage, "--ignore-revocations"), StringComparison.Ordinal);

        // A corrupted later file does not stop the restore, and a later state replaces a missing one.
        var last = Directory.GetFiles(PathOf("backup"), "changes-*").Max()!;
        var whole = await File.ReadAllBytesAsync(last, Stop);
        await File.WriteAllBytesAsync(last, whole[..200], Stop);
        Assert.Contains("may be missing", (await QsAsync(0, "restore", "--accept-loss", PathOf("backup"), PathOf("partly"), "--at", beforeDamage)).Errors, StringComparison.Ordinal);
        await File.WriteAllBytesAsync(last, whole, Stop);
        await BackUpAsync("--full");
        File.Delete(last);
        Assert.Contains("principal/leaked", await RestoreAsync("by-state", beforeDamage, "--json"), StringComparison.Ordinal);
        await RestoreAsync("early", beforeRights);

        await StartOnAsync("restored");
        await WorksAsync(Connect("hub", new() { Credentials = PathOf("web.key") }));
        await RefusedAsync(Connect("hub", new() { Credentials = PathOf("leaked.key") }), "token is refused");
        await RefusedAsync(Connect("hub", new() { Credentials = PathOf("old.key") }), "token is refused");
        await RefusedAsync(Connect("hub", new() { Certificate = PathOf("ca/shop.pem") }), "does not accept the certificate");
        Assert.Contains("\tqs-restore\tdeleted\tprincipal/leaked", await QsAsync("audit", "quicksilver.access"), StringComparison.Ordinal);
        await _cluster.LevelAsync("eu", Stop);

        // This revision has no keyspace for the revocation yet.
        await StartOnAsync("early");
        Assert.Contains("quicksilver://prod/shop", await QsAsync("certificates", "revoked"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Restore_names_the_principals_whose_newest_credentials_it_drops()
    {
        await QsAsync("access", "add", "untouched", "--read", "flags");
        await QsAsync("access", "add", "rotated", "--read", "flags");
        await QsAsync("access", "add", "with-secret", "--read", "flags");
        var backup = JsonSerializer.Deserialize<JsonElement>(await QsAsync("backup", PathOf("backup"), "--json"));
        await QsAsync("access", "key", "rotated", "--only");
        await QsAsync("access", "secret", "add", "with-secret");
        await QsAsync("access", "add", "added", "--read", "flags");
        await QsAsync("backup", PathOf("backup"));
        string[] earlier = ["--at", $"{backup.GetProperty("revision")}"];

        Assert.Contains("newest credentials of: added, rotated, with-secret.", await WarnAsync("early", earlier), StringComparison.Ordinal);
        Assert.DoesNotContain("credentials", await WarnAsync("latest"), StringComparison.Ordinal);
        Assert.DoesNotContain("credentials", await WarnAsync("copy", [.. earlier, "--copy"]), StringComparison.Ordinal);

        async Task<string> WarnAsync(string data, params string[] options) =>
            (await QsAsync(0, ["restore", "--accept-loss", PathOf("backup"), PathOf(data), .. options])).Errors;
    }

    /// <summary>Real time, in which clients also read their files when the test says so.</summary>
    private sealed class ReloadClock : TimeProvider
    {
        private readonly ConcurrentQueue<Action> _reloads = new();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            if (period == PeerTransport.LookPeriod)
            {
                _reloads.Enqueue(() => callback(state));
            }

            return base.CreateTimer(callback, state, dueTime, period);
        }

        public void Reload() => _reloads.ToList().ForEach(reload => reload());
    }
}
