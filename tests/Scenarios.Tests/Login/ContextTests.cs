using System.Text.Json.Nodes;
using Quicksilver.Cli;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: a person works with two clusters, and no command reaches the wrong one. Method: two clusters with the same name.</summary>
public sealed class ContextTests(IssuerCluster staging) : IClassFixture<IssuerCluster>
{
    private readonly LoginTerminal _qs = new(staging);

    [Fact]
    public async Task Each_cluster_keeps_its_sign_in_and_so_does_a_file_of_version_04()
    {
        await using var production = new IssuerCluster();
        await production.InitializeAsync();
        var first = await SignInAsync(staging, "staging", "");
        var old = JsonNode.Parse(await File.ReadAllTextAsync(_qs.Path, TestContext.Current.CancellationToken))!.AsObject();
        Assert.True(old.Remove("name") && old["issuer"]!.AsObject().Remove("settings") && old["issuer"]!.AsObject().Remove("audiences"));
        await File.WriteAllTextAsync(_qs.Path, old.ToJsonString(), TestContext.Current.CancellationToken);
        File.Delete(_qs.Path + ".current");
        Assert.Equal("staging", await WhereAsync());

        await SignInAsync(production, "production", "--context live");
        Assert.Equal("production", await WhereAsync());
        Assert.Equal("staging", await WhereAsync($"--gateway {first}"));
        Assert.Equal("staging", await WhereAsync($"--gateway 127.0.0.1:{staging.Live.HttpPort("hub")}"));
        Assert.Equal("staging", await WhereAsync("--context prod"));
        Assert.Matches(@"(?m)^ +prod .*\n\* +live ", await _qs.RunAsync("context list"));
        Assert.Contains("one of prod, live", await _qs.RunAsync("get shop where --context typo", ExitCodes.Usage), StringComparison.Ordinal);
        await _qs.RunAsync($"get shop where --context live --certificate {staging.Certificate}", ExitCodes.Usage);
        await _qs.RunAsync($"get shop where --context live --gateway {first}", ExitCodes.Unavailable);

        await _qs.RunAsync($"login {first} --context staging");
        Assert.Matches(@"^.*\n\* +staging .*\n +live .*\n$", await _qs.RunAsync("context list"));
        Assert.Contains("still signed in to live", await _qs.RunAsync("logout"), StringComparison.Ordinal);
        Assert.Contains("No sign-in is chosen", await _qs.RunAsync("put shop where x", ExitCodes.Error), StringComparison.Ordinal);
        await _qs.RunAsync("context use live");
        Assert.Equal("production", await WhereAsync());
    }

    [Fact]
    public async Task Status_does_not_miss_an_address_of_the_sign_in_that_is_gone()
    {
        await using var cluster = new IssuerCluster();
        await cluster.InitializeAsync();
        var address = await SignInAsync(cluster, "here", "");
        await cluster.QsAsync("access grant team --operate");
        var gone = $"127.0.0.1:{Testing.Ports.Free()}";
        await _qs.EditAsync(saved => saved with { Cluster = saved.Cluster with { Gateways = [gone, address] } });

        Assert.DoesNotContain(gone, await _qs.RunAsync("status"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_right_is_taken_away_as_it_was_given_and_the_audit_of_all_keyspaces_shows_it()
    {
        await staging.RunAsync("access role readers --read a/x --open-prefix");
        await staging.RunAsync("access add app --read a --write a/b/ --audit --role readers --max-calls 7");

        Assert.Contains("It has: read a, write a/b/", await staging.RunAsync("access revoke app --read a --write a", ExitCodes.NotFound), StringComparison.Ordinal);
        await staging.RunAsync("access revoke app --read a --audit");
        await staging.RunAsync("access revoke app --role readers");
        await staging.RunAsync("access revoke app", ExitCodes.Usage);
        await staging.RunAsync("access revoke typo --audit", ExitCodes.NotFound);

        Assert.Matches(@"principal/app\n(  (write a/b/|.*calls.*7)\n){2}[^ ]", await staging.RunAsync("access list"));
        Assert.Matches(
            "(?s)\tquicksilver.access\tkeyspaceCreated.*(cert:admin\tquicksilver.access\tput\tprincipal/app\n.*){3}", await staging.RunAsync("audit --since 1h"));
    }

    private async Task<string> WhereAsync(string options = "") => (await _qs.RunAsync($"get shop where {options}".Trim())).Trim();

    /// <summary>Returns the address.</summary>
    private async Task<string> SignInAsync(IssuerCluster cluster, string where, string options)
    {
        cluster.Issuer.Fault = context => context.Request.Path == "/keys" ? null : ImitatedProvider.All["Dex"].AnswerAsync(context, cluster.Issuer);
        string[] lines = ["keyspace create shop", $"put shop where {where}", "access trust team --issuer idp --claim sub=ada", "access grant team --read shop"];
        foreach (var line in lines)
        {
            await cluster.QsAsync(line);
        }

        var address = $"127.0.0.1:{cluster.Live.HttpPort("eu")}";
        await _qs.RunAsync($"login {address} --authorities {cluster.Authorities} {options}".Trim());
        return address;
    }
}
