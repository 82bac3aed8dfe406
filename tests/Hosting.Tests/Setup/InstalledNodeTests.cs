using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: <c>quicksilver install</c> names a setting that this build does not know, while it reads the nodes and before it stops one.
/// Method: the setting in each place from which a unit can give it to its node.
/// </summary>
public sealed class InstalledNodeTests : IDisposable
{
    private const string Value = "10.0.0.9:6380,password=secret";

    private static readonly string[] s_hub =
    [
        "Quicksilver__Role='hub'", "Quicksilver__NodeId='hub-0'", "Quicksilver__DataDirectory='/data'",
        "Quicksilver__Hub__Members='hub-0=127.0.0.1:32000'",
    ];

    private readonly TempDirectory _directory = new();

    private InstalledNode Read(string place, string key)
    {
        var (variables, json) = (Path.Combine(_directory.Path, "hub-0.env"), Path.Combine(_directory.Path, "hub-0.json"));
        var variable = $"Quicksilver__{key.Replace(":", "__", StringComparison.Ordinal)}={Value}";
        File.WriteAllLines(variables, [.. s_hub, place == "EnvironmentFile" ? variable : $"#{variable}"]);
        File.WriteAllText(json, $$"""{ "Quicksilver": { "{{key}}": "{{Value}}" } }""");
        string[] arguments = place switch
        {
            "--config" => ["--config", json],
            "ExecStart" => [$"--Quicksilver:{key}={Value}"],
            _ => [],
        };
        return InstalledNode.Of(
            new("hub-0", TextWriter.Null, TimeProvider.System), "/opt/quicksilver", arguments, place == "Environment" ? [variable] : [],
            [variables]);
    }

    [Theory]
    [InlineData("EnvironmentFile", "Membership:Redis")]
    [InlineData("EnvironmentFile", "Hub:RaftLog")]
    [InlineData("Environment", "Membership:PostgreSqlFile")]
    [InlineData("--config", "Membership:Directory")]
    [InlineData("ExecStart", "Hub:RaftLog")]
    public void A_leftover_setting_is_named_without_its_value(string place, string key)
    {
        var refusal = Assert.Throws<SetupException>(() => Read(place, key)).Message;

        Assert.Matches($"^Nothing was installed, because quicksilver@hub-0 would not start .*Quicksilver:{key}.*remove it", refusal);
        Assert.DoesNotContain("secret", refusal, StringComparison.Ordinal);
    }

    [Fact]
    public void A_setting_in_a_comment_does_not_stop_the_installation() =>
        Assert.Equal("127.0.0.1:8080", Read("nowhere", "Membership:Redis").Http);

    public void Dispose() => _directory.Dispose();
}
