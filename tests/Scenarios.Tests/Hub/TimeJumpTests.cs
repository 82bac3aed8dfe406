using System.Globalization;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: one command corrects a hub time that has jumped ahead, for keys, rights, writes, history and backups, and nothing that has
/// expired comes back. Method: a secured hub of three that restarts with its clocks 30 days ahead, and a region.
/// </summary>
public sealed class TimeJumpTests : IAsyncDisposable
{
    private static readonly TimeSpan Jump = TimeSpan.FromDays(30);
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly TempDirectory _directory = new();
    private readonly ShiftedTime _time = new();
    private readonly LiveCluster _cluster;

    public TimeJumpTests()
    {
        var authority = CertificateAuthority.Create(_directory.Sub("ca"), "prod", TimeProvider.System);
        authority.IssueApplication("admin", CertificateAuthority.DefaultLife).Dispose();
        _cluster = LiveCluster.Create(hubs: 3, proxied: false, settings =>
        {
            authority.IssueNode(settings.NodeId.Value, settings.Region.Value, ["127.0.0.1"], CertificateAuthority.DefaultLife).Dispose();
            return settings with { Certificate = CertificateFiles.Of(_directory.Sub($"ca/{settings.NodeId}.pem")) };
        });
        _cluster.Time = _time;
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static DateTimeOffset Now => TimeProvider.System.GetUtcNow();

    private string Certificate => _directory.Sub("ca/admin.pem");

    [Fact]
    public async Task A_time_that_jumped_ahead_is_corrected_and_stays_so_under_the_next_leader()
    {
        await StartAsync(_cluster.Hubs);
        await QsAsync("keyspace create flags");
        await QsAsync("put flags over v --ttl 1h");
        await QsAsync("put flags long v --ttl 31d");
        await AddAsync("over", "1h");
        await AddAsync("long", "31d");
        await QsAsync($"backup {_directory.Sub("across")}");
        var (beforeJump, revision) = (Now, _cluster[await _cluster.LeaderAsync(Stop)].Status.Position.Revision);

        await Task.WhenAll(_cluster.Hubs.Select(_cluster.StopAsync));
        _time.Ahead = Jump;
        await StartAsync([.. _cluster.Hubs, "eu"]);
        await using var client = new QuicksilverClient(
            new() { Gateways = { _cluster.Gateway("eu") }, Certificate = Certificate, Deadline = Eventually.Deadline, ReportState = false },
            TimeProvider.System, NullLoggerFactory.Instance);
        var flags = client.Keyspace("flags");
        var ahead = await flags.PutAsync("ahead", "v", new() { TimeToLive = Hour }, Stop);
        await Eventually.TrueAsync(async () => await flags.GetAsync("over", cancellation: Stop) is null, "an expired key", Stop);
        Assert.Contains("30 d ahead of the clock of this machine", (await QsAsync("hub correct-time", 1)).Errors, StringComparison.Ordinal);

        _time.Ahead = TimeSpan.Zero;
        Assert.Contains("qs hub correct-time", (await QsAsync("status", code: null)).Errors, StringComparison.Ordinal);
        Assert.Equal("set the hub's time back by 30 d\n", (await QsAsync("hub correct-time")).Output);
        await AddAsync("new", "1h");
        await CheckAsync();

        var leader = await _cluster.LeaderAsync(Stop);
        await _cluster.StopAsync(leader);
        await _cluster.StartAsync(leader, Stop);
        await CheckAsync();
        await Assert.ThrowsAsync<QuicksilverException>(async () => await flags.History.FindRevisionAsync(beforeJump, Stop));
        Assert.Contains("cannot be deleted", (await QsAsync("keyspace delete quicksilver.rollouts", null)).Errors, StringComparison.Ordinal);
        await QsAsync($"backup {_directory.Sub("across")}");
        Assert.Equal(revision, BackupReader.CheckRestore(new BackupDirectory(_directory.Sub("across")), null, beforeJump, Stop)[^1].Revision);
        Assert.Contains("'over' has expired", (await QsAsync($"undo flags over --to {revision} --yes")).Errors, StringComparison.Ordinal);
        await CheckSignOutAsync(beforeJump);
        await CheckBackupAsync(flags, beforeJump);

        async Task CheckAsync()
        {
            Assert.Equal("The hub's time needs no correction.\n", (await QsAsync("hub correct-time")).Output);
            var again = await flags.PutAsync("ahead", "v", new() { TimeToLive = Hour, OperationId = ahead.OperationId }, Stop);
            Assert.Equal(ahead.Revision, again.Revision);
            await flags.PutAsync("brief", "v", new() { TimeToLive = TimeSpan.FromMilliseconds(1) }, Stop);
            await flags.PutAsync("own", "v", new() { OperationId = new(new(Now.ToUnixTimeMilliseconds()), 1, 2) }, Stop);
            await _cluster.LevelAsync("eu", Stop);
            var status = await QsAsync("status", code: null);
            Assert.Contains("hub-2", status.Output, StringComparison.Ordinal);
            Assert.DoesNotContain("hub's time", status.Errors, StringComparison.Ordinal);

            AssertIn(Hour, (await flags.GetAsync("ahead", cancellation: Stop))!.ExpiresAt);
            AssertIn(24 * Hour, (await flags.ScanAsync(cancellation: Stop).SingleAsync(row => row.Key == "long", Stop)).Entry.ExpiresAt);
            var versions = await flags.History.ListAsync("over", Stop).ToListAsync(Stop);
            Assert.Null(versions[0].Entry);
            Assert.True(versions[1].Entry!.ExpiresAt < Now, "An undo would bring the key back.");
            Assert.All(versions, version => AssertIn(TimeSpan.Zero, version.CommittedAt));

            foreach (var line in (string[])["get flags long", "put flags by v", $"get flags own --at {Text(Now.AddSeconds(5))}"])
            {
                var runs = await Task.WhenAll(AsAsync("over", line), AsAsync("long", line), AsAsync("new", line));
                Assert.True(runs is [{ ExitCode: not 0 }, { ExitCode: 0 }, { ExitCode: 0 }], string.Concat(runs.Select(run => run.Errors)));
            }

            var until = (await QsAsync("access list")).Output.Split("principal/new")[1].Split("until ")[1][..20];
            AssertIn(Hour, DateTimeOffset.Parse(until, CultureInfo.InvariantCulture));
            await Eventually.TrueAsync(async () => await flags.GetAsync("brief", cancellation: Stop) is null, "an expired key", Stop);
        }
    }

    [Fact]
    public async Task A_restore_to_before_a_jump_keeps_the_end_that_a_principal_got_after_the_correction()
    {
        var backup = _directory.Sub("backup");
        await StartAsync(_cluster.Hubs);
        await QsAsync("access add guest --read flags");
        await QsAsync($"backup {backup}");
        var before = BackupFile.List(backup)[0].Last;
        await Task.WhenAll(_cluster.Hubs.Select(_cluster.StopAsync));
        _time.Ahead = Jump;
        await StartAsync(_cluster.Hubs);
        await QsAsync("keyspace create flags");
        _time.Ahead = TimeSpan.Zero;
        await QsAsync("hub correct-time");
        await QsAsync("access set guest --read flags --expires 1h");
        await QsAsync($"backup {backup}");

        var access = new RestoredAccess();
        BackupReader.PrepareRestore(new BackupDirectory(backup), _directory.Sub("restored"), before, null, Stop, access);
        AssertIn(Hour, DateTimeOffset.FromUnixTimeMilliseconds(KeptRevocations.RuleOf(access.Rows, "principal/guest")!.Expires.Value));
    }

    private async Task CheckSignOutAsync(DateTimeOffset signedIn)
    {
        await using var connection = new AdminConnection(
            [_cluster.Gateway("eu")], Certificate, TimeProvider.System, NullLoggerFactory.Instance);
        var session = await connection.Link.ConnectAsync(Eventually.Deadline, Stop);
        var verdict = await session.Grains.GetGrain<IIdentityGrain>(0).Match(new("idp", """{"sub":"ann"}""", "ann", null, null));
        Assert.InRange(verdict.SignedOut, signedIn.ToUnixTimeMilliseconds(), Now.ToUnixTimeMilliseconds());
    }

    private async Task CheckBackupAsync(IKeyspace flags, DateTimeOffset beforeJump)
    {
        var backup = _directory.Sub("backup");
        await QsAsync($"backup {backup}");
        await flags.PutAsync("last", "1", cancellation: Stop);
        await flags.PutAsync("last", "2", cancellation: Stop);
        await QsAsync($"backup {backup}");
        var files = BackupReader.Check(backup, Stop).ToList();
        Assert.All(files, file => AssertIn(TimeSpan.Zero, file.Time));
        Assert.Throws<InvalidDataException>(() => BackupReader.PrepareRestore(backup, _directory.Sub("early"), null, beforeJump, Stop));
        var restored = BackupReader.PrepareRestore(backup, _directory.Sub("restored"), null, files[0].Time, Stop);
        Assert.Equal((files[0].Revision, files[0].Time), restored);
        await using (var copy = LiveCluster.Create(1, false, settings => settings with { DataDirectory = _directory.Sub("restored") }))
        {
            await copy.StartAsync("hub", Stop);
            await using var reader = copy.Connect("hub");
            AssertIn(Hour, (await reader.Keyspace("flags").GetAsync("ahead", cancellation: Stop))!.ExpiresAt);
            Assert.False(ClockSkew.IsTooLarge(copy["hub"].Status.ClockSkew));
        }

        // The first state is old enough to be replaced, and then to be deleted.
        await Eventually.TrueAsync(() => Now > files[^1].Time.AddSeconds(1), "a second", Stop);
        await QsAsync($"backup {backup} --full-every 1s --keep 1s");
        Assert.Equal(files[^1].Revision, Assert.Single(BackupReader.Check(backup, Stop)).Revision);
    }

    private static string Text(DateTimeOffset time) => time.UtcDateTime.ToString("s", CultureInfo.InvariantCulture) + "Z";

    private static void AssertIn(TimeSpan left, DateTimeOffset? time) => Assert.InRange(time!.Value - Now - left, -Hour / 6, Hour / 60);

    private Task StartAsync(IEnumerable<string> nodes) =>
        Task.WhenAll(nodes.Select(node => Task.Run(() => _cluster.StartAsync(node, Stop), Stop)));

    private async Task AddAsync(string principal, string life) => await File.WriteAllTextAsync(
        _directory.Sub(principal), (await QsAsync($"access add {principal} --read flags --write flags --expires {life}")).Output, Stop);

    private Task<QsRun> AsAsync(string principal, string line) => QsRun.StartAsync(
        [.. line.Split(' '), "--credentials", _directory.Sub(principal), "-g", $"127.0.0.1:{_cluster.HttpPort("eu")}", "--timeout", "60"]);

    private async Task<QsRun> QsAsync(string line, int? code = 0)
    {
        var run = await _cluster.QsAsync(await _cluster.LeaderAsync(Stop), [.. line.Split(' '), "--certificate", Certificate]);
        Assert.True(code is null || run.ExitCode == code, $"qs {line} ended with {run.ExitCode}: {run.Output}{run.Errors}");
        return run;
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }
}
