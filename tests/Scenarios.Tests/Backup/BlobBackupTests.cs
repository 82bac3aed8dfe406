using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a backup in blob storage is as good as one in a directory. Method: a live cluster under writes, and real servers of both protocols; what is restored
/// is compared by its state hash with what the cluster had.
/// </summary>
public sealed class BlobBackupTests : IDisposable
{
    /// <summary>More than two parts of an upload.</summary>
    private const int Values = 40;

    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory(Explicit = true)]
    [InlineData("Azure")]
    [InlineData("S3")]
    public async Task A_backup_in_blob_storage_outlives_an_interrupted_one_goes_on_and_is_restored(string kind)
    {
        Assert.SkipWhen(BlobServer.Missing(kind) is not null, $"No server was started: this needs {BlobServer.Missing(kind)}.");
        await using var server = await BlobServer.StartAsync(kind, Stop);
        await using var cluster = await LiveCluster.StartAsync(Stop);
        await using var link = new GatewayLink(new() { Gateways = [cluster.Gateway("hub")] }, TimeProvider.System, NullLoggerFactory.Instance);
        link.Start();
        await using var client = cluster.Connect("hub", TimeSpan.FromSeconds(60));
        await client.Catalog.CreateAsync("backup", cancellation: Stop);
        var keyspace = client.Keyspace("backup");
        for (var i = 0; i < Values; i++)
        {
            var value = new byte[Limits.MaxValueBytes];
            new Random(i).NextBytes(value);
            await keyspace.PutAsync($"large/{i}", value, cancellation: Stop);
        }

        using var enough = new CancellationTokenSource();
        var writing = Task.Run(
            async () =>
            {
                for (var i = 0; !enough.IsCancellationRequested; i++)
                {
                    await keyspace.PutAsync($"{i % 50}", $"{i}", cancellation: Stop);
                }
            },
            Stop);
        Assert.Equal(ExitCodes.NotFound, (await QsAsync(server, "backup", "verify", server.Place)).ExitCode);
        Assert.Contains("/prod/state-", await BackUpAsync(cluster, server), StringComparison.Ordinal);
        var (at, state) = await BackupTests.HashAsync(link);
        Assert.Contains("/prod/changes-", await BackUpAsync(cluster, server), StringComparison.Ordinal);

        // When a part of it was sent.
        var before = server.Other.List(Stop);
        using var interrupt = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        var sent = 0L;
        var writer = new BackupWriter([cluster.Gateway("hub")], TimeProvider.System, NullLoggerFactory.Instance);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => writer.WriteAsync(
            server.Other, full: true,
            bytes =>
            {
                if ((sent = bytes) > 22 << 20)
                {
                    interrupt.Cancel();
                }
            },
            interrupt.Token));
        Assert.InRange(sent, 20 << 20, 30 << 20);
        Assert.Equal(before.Where(file => file.IsState), server.Other.List(Stop).Where(file => file.IsState));

        // It goes on from there, and the next full backup resumes the state.
        Assert.Contains("/prod/changes-", await BackUpAsync(cluster, server), StringComparison.Ordinal);
        var (later, laterState) = await BackupTests.HashAsync(link);
        var resumed = await QsAsync(server, "backup", server.Place, "--gateway", cluster.Gateway("hub"), "--timeout", "60", "--full");
        Assert.Equal(0, resumed.ExitCode);
        Assert.Contains("Resuming the state", resumed.Errors, StringComparison.Ordinal);
        Assert.Matches("/prod/state-.*\n.*/prod/changes-", resumed.Output);
        await enough.CancelAsync();
        await writing;
        await BackUpAsync(cluster, server);
        Assert.Contains("nothing has changed", await BackUpAsync(cluster, server), StringComparison.Ordinal);
        var verified = await QsAsync(server, "backup", "verify", server.Place);
        Assert.Equal((0, ""), (verified.ExitCode, verified.Errors));
        Assert.Equal(server.Other.List(Stop).Count, verified.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Length);

        foreach (var (revision, had) in new[] { (at, state), (later, laterState), await BackupTests.HashAsync(link) })
        {
            var data = _directory.Sub($"at-{revision}");
            var restore = await QsAsync(server, "restore", "--accept-loss", server.Place, data, "--at", revision.ToString());
            Assert.Equal((0, ""), (restore.ExitCode, restore.Errors));
            Assert.Equal((revision, had), (revision, BackupTests.Started(cluster["hub"].Settings, data, revision)));
        }

        // By a time, for which whole files are not read.
        Assert.Equal(0, (await QsAsync(server, "restore", "--accept-loss", server.Place, _directory.Sub("now"), "--at", "1s")).ExitCode);

        // What is not there is named, and what helps.
        var none = await QsAsync(server, "backup", "verify", server.Place.Replace("backups/prod", "others/prod", StringComparison.Ordinal));
        Assert.Equal(1, none.ExitCode);
        Assert.Contains(kind == "Azure" ? "refuses the credentials" : "Create it", none.Errors, StringComparison.Ordinal);
    }

    private static async Task<string> BackUpAsync(LiveCluster cluster, BlobServer server, params string[] options)
    {
        var run = await QsAsync(server, ["backup", server.Place, "--gateway", cluster.Gateway("hub"), "--timeout", "60", .. options]);
        Assert.Equal((0, ""), (run.ExitCode, run.Errors));
        return run.Output;
    }

    private static async Task<QsRun> QsAsync(BlobServer server, params string[] args)
    {
        var run = await QsRun.StartAsync(args);
        Assert.DoesNotContain(server.Secret, run.Output + run.Errors, StringComparison.Ordinal);
        return run;
    }

    public void Dispose() => _directory.Dispose();
}
