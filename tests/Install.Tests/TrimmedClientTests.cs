using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>
/// Goal: the client and the settings work trimmed and with native AOT. Method: a program is published from the packages, and uses a region
/// of the development cluster through each of its two ports.
/// </summary>
public sealed class TrimmedClientTests(Installation installation) : IDisposable
{
    private const string Results = """
        get 1
        transaction Committed
        scan a=1 b=2
        watch c=3
        json 2
        table True
        large True
        setting 80 after abc
        setting 81 after 81
        """;

    private readonly OutsideProject _project = OutsideProject.Copy(installation, "tests/Install.Tests/Programs/TrimmedClient");

    [Theory(Explicit = true)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Trimmed_application_works_over_orleans_and_over_http(bool isNewest)
    {
        var orleans = Pin.All["Microsoft.Orleans.Client"];
        var built = await _project.PublishAsync(
            "-p:PublishTrimmed=true", $"-p:OrleansVersion={(isNewest ? orleans.Newest : orleans.Oldest)}");

        Assert.Equal(Results, await RunAsync($"client-orleans-{isNewest}", installation.Gateway));
        Assert.Equal(Results, await RunAsync($"client-http-{isNewest}", installation.Http.Authority));
        var ours = Regex.Matches(built, @"warning IL\d+: Quicksilver.*|.*Quicksilver\.Roots.*");
        Assert.True(ours.Count == 0, string.Join('\n', ours));
    }

    [Theory(Explicit = true)]
    [InlineData("client-aot", "-p:PublishAot=true")]
    [InlineData("client-small", "-p:PublishTrimmed=true -p:QuicksilverUseOrleans=false")]
    public async Task Application_without_orleans_has_no_warning_and_is_told_to_use_http(string keyspace, string options)
    {
        Needs.Program("gcc", "gcc");
        var built = await _project.PublishAsync(options.Split(' '));

        Assert.Equal(Results, await RunAsync(keyspace, installation.Http.Authority));
        Assert.Contains("Set UseHttp = true", await RunAsync(keyspace, installation.Gateway), StringComparison.Ordinal);
        Assert.False(built.Contains("warning", StringComparison.Ordinal), built);
    }

    [Fact(Explicit = true)]
    public async Task Embedded_replica_says_that_it_cannot_be_trimmed()
    {
        using var replica = OutsideProject.Copy(installation, "tests/Install.Tests/Programs/Replica");
        Assert.Contains("warning QS1004", await replica.PublishAsync("-p:PublishTrimmed=true"), StringComparison.Ordinal);
    }

    private Task<string> RunAsync(string keyspace, string gateway) => installation.RunAsync(
        _project.Sub("out/TrimmedClient"), _project.Sub("out"), TestContext.Current.CancellationToken,
        installation.Http.Authority, keyspace.ToLowerInvariant(), gateway);

    public void Dispose() => _project.Dispose();
}
