using Quicksilver.Cli;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: whoever is on call needs no certificate. Method: qs with a token, at one HTTP port of a secured cluster.</summary>
public sealed class OnCallTests(IssuerCluster cluster) : IClassFixture<IssuerCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Status_with_a_token_fails_and_names_a_region_that_is_dead_which_can_then_be_retired()
    {
        var qs = await SignInAsync("viewers", "--operate", "hub");
        await Eventually.TrueAsync(async () => (await cluster.RunAsync("lag")).Contains("eu", StringComparison.Ordinal), "eu", Stop);
        await cluster.Live.StopAsync("eu");
        try
        {
            Assert.Matches(@"\beu\b", (await qs("status --timeout 5", ExitCodes.Unavailable)).Errors);
            await cluster.RunAsync("access grant viewers --maintain");
            await qs("node retire eu --timeout 5", 0);
        }
        finally
        {
            await cluster.Live.StartAsync("eu", Stop);
        }
    }

    [Fact]
    public async Task A_pause_is_shown_and_logged_with_the_name_of_its_person()
    {
        var qs = await SignInAsync("oncall", "--operate --access --max-calls 1", "hub");

        await qs("replication pause --region eu", 0);
        var status = await qs("replication status", 0);
        await qs("replication resume --region eu", 0);

        Assert.Contains("oncall/ada", status.Output, StringComparison.Ordinal);
        Assert.True(cluster.Log.Has("""{"by":"oncall/ada","asked":"pause","node":"eu","""));
    }

    [Fact]
    public async Task A_backup_through_a_node_that_lacks_values_comes_from_the_hub_and_is_continued_without_it()
    {
        var (keeper, job) = (await SignInAsync("keepers", "--maintain", "eu"), await SignInAsync("job", "--backup", "eu"));
        var backup = cluster.PathOf("backup");
        await cluster.QsAsync("keyspace create saved");
        await job($"backup {backup}", 0);
        await keeper("region shard set eu --owners eu --copies 1 --cache-only", 0);
        await cluster.QsAsync($"put saved large {new string('v', 5_000)}");

        await job($"backup {backup}", 0);

        var revision = cluster.Live["hub"].Status.Position.Revision;
        Assert.Contains($"{revision.Value:d16}", (await job($"backup verify {backup}", 0)).Output, StringComparison.Ordinal);
        Assert.True(cluster.Log.Has("""{"by":"job/ada","asked":"backup","node":"eu"}"""));
        Assert.True(cluster.Log.Has("""{"by":"job/ada","asked":"backup","node":"hub"}"""));

        await cluster.QsAsync("put saved last write");
        await cluster.Live.StopAsync("hub");
        await Eventually.TrueAsync(() => cluster.Live["eu"].Status.Lag > Quicksilver.Cluster.Diagnosis.MaxLag, "a node that is out of sync", Stop);
        await job($"backup {backup}", ExitCodes.Differs);
        await cluster.Live.StartAsync("hub", Stop);
        Assert.Contains($"{revision.Value + 1:d16}", (await job($"backup verify {backup}", 0)).Output, StringComparison.Ordinal);
        await cluster.QsAsync("delete quicksilver.regions eu");
    }

    [Fact]
    public async Task The_audit_and_the_log_of_refusals_name_a_person_as_the_issuer_does()
    {
        var qs = await SignInAsync("editors", "--read named --write named", "hub", "Pia Müller");
        await cluster.QsAsync("keyspace create named");
        await qs("put named open yes", 0);
        await qs("lag", ExitCodes.Error);

        var audit = await qs("audit named --principal Pia%20Müller", 0);

        Assert.Contains("\teditors/Pia Müller\tput", audit.Output, StringComparison.Ordinal);
        Assert.True(cluster.Log.Has("\"user\":\"Pia Müller\""));
    }

    /// <summary>Returns what runs a command line at a node, and checks its exit code.</summary>
    private async Task<Func<string, int, Task<QsRun>>> SignInAsync(string principal, string rights, string node, string name = "ada")
    {
        await cluster.QsAsync($"access trust {principal} --issuer idp --claim sub={principal}");
        await cluster.QsAsync($"access grant {principal} {rights}");
        var token = cluster.Save(cluster.Issuer.Sign(principal, $"'name':'{name}'"));
        return async (line, code) =>
        {
            var run = await QsRun.StartAsync(
            [
                .. (line.Contains("--timeout", StringComparison.Ordinal) ? line : $"{line} --timeout 60").Split(' '),
                "--gateway", $"127.0.0.1:{cluster.Live.HttpPort(node)}", "--token-file", token, "--authorities", cluster.Authorities,
            ]);
            Assert.True(run.ExitCode == code, $"qs {line} ended with {run.ExitCode}: {run.Output}{run.Errors}");
            return run;
        };
    }
}
