using Quicksilver.Client;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: no rule is stored that admits strangers. Method: a node, with qs and with plain writes of the rows. The keys of each
/// issuer are at a closed port of this machine, so its URL is only a name.
/// </summary>
public sealed class SharedIssuerTests(LiveNode node) : IClassFixture<LiveNode>
{
    private const string GitHub = "https://token.actions.githubusercontent.com";
    private const string Google = "https://accounts.google.com";
    private const string Keys = "--keys-url https://127.0.0.1:1/keys";

    [Theory]
    [InlineData(GitHub, "ref=refs/heads/main environment=production", "--claim repository_id=ID")]
    [InlineData(GitHub, "actor_id=7", "--claim repository_id=ID")]
    [InlineData(GitHub, "job_workflow_ref=octo/shared/.github/workflows/deploy.yml@refs/heads/main", "--claim repository_id=ID")]
    [InlineData(GitHub, "sub=environment:production", "--claim repository_id=ID")]
    [InlineData(GitHub, "sub=repo:octo/shop:ref:refs/heads/main", null)]
    [InlineData(GitHub, "repository_id=1 ref=refs/heads/main", null)]
    [InlineData(GitHub, "/repository_owner_id=1", null)]
    [InlineData($"{GitHub}/octo", "ref=refs/heads/main", null)]
    [InlineData(Google, "email_verified=true", "--claim hd=DOMAIN")]
    [InlineData(Google, "azp=qs", "--claim hd=DOMAIN")]
    [InlineData(Google, "hd=example.com", null)]
    [InlineData(Google, "sub=1", null)]
    [InlineData("https://gitlab.com", "ref=main ref_protected=true", "--claim project_id=ID")]
    [InlineData("https://gitlab.com", "project_id=1 ref=main", null)]
    public async Task Rule_is_stored_only_if_it_names_a_customer(string url, string claims, string? advice)
    {
        var name = await node.KeyspaceAsync();
        await QsAsync($"access issuer add {name} {url} --audience qs {Keys}", ExitCodes.Ok);

        var trust = $"access trust {name} --issuer {name} --claim {claims.Replace(" ", " --claim ", StringComparison.Ordinal)}";
        var said = await QsAsync(trust, advice is null ? ExitCodes.Ok : ExitCodes.Usage);
        var put = await node.QsAsync("put", "quicksilver.access", $"trust/{name}", $"{name} {claims}");

        Assert.Contains(advice ?? "", said, StringComparison.Ordinal);
        Assert.Equal(advice is null ? ExitCodes.Ok : ExitCodes.Guarded, put.Code);
        var row = await node.Client.Keyspace("quicksilver.access")
            .GetAsync($"trust/{name}", ReadOptions.Linearizable, TestContext.Current.CancellationToken);
        Assert.Equal(advice is null, row is not null);
    }

    [Fact]
    public async Task Issuer_with_wide_rules_cannot_get_the_shared_URL()
    {
        await QsAsync($"access issuer add enterprise {GitHub}/octo --audience qs {Keys}", ExitCodes.Ok);
        await QsAsync("access trust all --issuer enterprise --claim ref=refs/heads/main", ExitCodes.Ok);

        var said = await QsAsync($"access issuer set-url enterprise {GitHub} {Keys}", ExitCodes.Guarded);

        Assert.Contains("every repository on GitHub", said, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("email=ada@example.com", false)]
    [InlineData("preferred_username=ada --claim groups=staff", false)]
    [InlineData("/name=Ada", false)]
    [InlineData("email=ada@example.com --claim email_verified=true", true)]
    [InlineData("name=Ada --claim sub=1", true)]
    [InlineData("name=Ada --allow-changeable", true)]
    public async Task Claim_that_a_user_may_choose_needs_a_confirmation(string claims, bool isStored)
    {
        await QsAsync($"access issuer add company https://127.0.0.1:1 --audience qs {Keys}", ExitCodes.Ok);

        var said = await QsAsync($"access trust ada --issuer company --claim {claims}", isStored ? ExitCodes.Ok : ExitCodes.Usage);

        Assert.Equal(isStored, !said.Contains("--allow-changeable", StringComparison.Ordinal));
    }

    private async Task<string> QsAsync(string line, int code)
    {
        var run = await node.QsAsync(line.Split(' '));
        Assert.True(run.Code == code, $"{line} ended with {run.Code}: {run.Errors}");
        return run.Errors;
    }
}
