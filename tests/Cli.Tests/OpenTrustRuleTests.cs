using Microsoft.Extensions.DependencyInjection;
using Quicksilver.Cli.Streams;
using Quicksilver.Cli.Trust;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests;

/// <summary>
/// Goal: a stored rule that trusts all of GitHub is found, and the advice replaces only that rule. Method: a secured cluster. The rule and
/// its issuer reach the hub in one batch, which is the only way to store it.
/// </summary>
public sealed class OpenTrustRuleTests(IssuerCluster cluster) : IClassFixture<IssuerCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Advice_replaces_a_stored_rule_and_keeps_a_narrower_one()
    {
        Assert.Empty(await FindAsync());
        await StoreAsync("github ref=R&D%20100%25\ngithub ref=R&D%20100%25 repository_id=7\n");
        await cluster.QsAsync("access trust deploy --issuer idp --claim sub=deploy");
        await cluster.QsAsync($"access add reader --operate --output {cluster.PathOf("reader.key")}");
        Assert.Empty(await FindAsync(cluster.PathOf("reader.key")));

        var message = Assert.Single(await FindAsync());
        var (status, upgrade) = (await QsAsync("status"), await QsAsync("hub", "upgrade"));
        Assert.Equal((0, 1), (status.ExitCode, upgrade.ExitCode));
        Assert.All([status.Errors, upgrade.Errors], errors => Assert.Contains(message, errors, StringComparison.Ordinal));

        foreach (var command in message.Split("run: ")[1].Replace("=ID", "=8", StringComparison.Ordinal).Split(" && "))
        {
            var run = await QsAsync([.. ShellWords.Split(command).Skip(1)]);
            Assert.True(run.ExitCode == 0, run.Errors);
        }

        Assert.Empty(await FindAsync());
        Assert.Equal(
            "github ref=R&D%20100%25 repository_id=7\nidp sub=deploy\ngithub ref=R&D%20100%25 repository_id=8",
            (await cluster.RunAsync("get quicksilver.access trust/deploy")).Trim());
    }

    private Task<QsRun> QsAsync(params string[] words) =>
        QsRun.StartAsync([.. words, "--gateway", cluster.Live.Gateway("hub"), "--certificate", cluster.Certificate, "--timeout", "60"]);

    private async Task StoreAsync(string rules)
    {
        await cluster.QsAsync($"access add deploy --output {cluster.PathOf("deploy.key")}");
        await using var run = Open(credentials: null);
        var access = (await run.Client.Catalog.FindAsync(AccessRows.Keyspace.Value, ReadOptions.Linearizable, Stop))!.Id;
        var commands = new Testing.Commands(new(TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds()));
        var issuer = new Issuer(GitHubJob.IssuerUrl, ["other"]) { KeysUrl = "https://127.0.0.1:1/keys" };
        var outcomes = await cluster.Live["hub"].Services.GetRequiredService<ISequencer>()
            .CommitAsync([commands.Put(access, "issuer/github", issuer.ToString()), commands.Put(access, "trust/deploy", rules)], Stop);
        Assert.All(outcomes, outcome => Assert.Equal(CommitKind.Committed, outcome.Kind));
    }

    private async Task<IReadOnlyList<string>> FindAsync(string? credentials = null)
    {
        await using var run = Open(credentials);
        return await OpenTrustRules.FindAsync(run);
    }

    private Invocation Open(string? credentials) => new(
        [credentials is null ? cluster.Live.Gateway("hub") : $"127.0.0.1:{cluster.Live.HttpPort("hub")}"], json: false, Eventually.Deadline,
        new Surroundings(Stream.Null, TextWriter.Null)) { Certificate = credentials is null ? cluster.Certificate : null, Credentials = credentials };
}
