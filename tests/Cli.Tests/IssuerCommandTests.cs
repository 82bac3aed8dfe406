using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests;

/// <summary>Goal: trust rules outlive the URL of their issuer. Method: two issuers, and the command that the refusal names.</summary>
public sealed class IssuerCommandTests(IssuerCluster cluster) : IClassFixture<IssuerCluster>
{
    [Fact]
    public async Task The_advised_command_gives_the_rules_to_the_new_URL_and_ends_the_old_tokens()
    {
        await using var rebuilt = new TestIssuer();
        await rebuilt.StartAsync();
        var (old, fresh, ca) = (cluster.Issuer.Sign("shop"), rebuilt.Sign("shop"), $"--ca {rebuilt.AuthorityFile}");
        async Task<(int, int)> StatusAsync() => ((await cluster.GetAsync(old)).Status, (await cluster.GetAsync(fresh)).Status);
        await cluster.QsAsync("access trust shop --issuer idp --claim sub=shop");
        Assert.Equal((200, 401), await StatusAsync());

        var add = $"access issuer add idp {rebuilt.Url} --audience {TestIssuer.Audience} {ca}";
        var advice = $"access issuer set-url idp {rebuilt.Url}";
        Assert.EndsWith($"run: qs {advice}", (await cluster.RunAsync(add, ExitCodes.Usage)).Trim().Split('\n')[^1], StringComparison.Ordinal);
        await cluster.QsAsync($"{advice} {ca}");
        Assert.Equal((401, 200), await StatusAsync());
        await cluster.RunAsync(add);
        await cluster.RunAsync($"access issuer set-url other {rebuilt.Url}", ExitCodes.NotFound);
    }
}
