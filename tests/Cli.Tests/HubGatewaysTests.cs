using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests;

/// <summary>Goal: qs on a hub machine chooses the gateways of today. Method: a home directory as version 0.6 has written it.</summary>
public sealed class HubGatewaysTests : IDisposable
{
    private readonly TempDirectory _home = new();

    [Theory]
    [InlineData("prod", "a:1 own:1 b:1", "own:1 a:1 b:1")]
    [InlineData("prod", "a:1 b:1", "a:1 b:1 own:1")]
    [InlineData("prod", "no:address", "own:1 old:1")]
    [InlineData("staging", "a:1", "own:1 old:1")]
    public void The_node_at_the_default_place_names_the_members_if_it_is_of_this_cluster(string cluster, string members, string expected)
    {
        var folder = Directory.CreateDirectory(_home.Sub("quicksilver-node/certificates")).FullName;
        File.WriteAllText(Path.Combine(folder, "ca.pem"), $"authority of {cluster}");
        var hub = new KnownHub([.. members.Split(' ').Select(gateway => new KnownMember("hub", "", gateway, ""))]);
        File.WriteAllBytes(Path.Combine(folder, "hub.json"), JoinRows.Write(hub));
        Assert.Equal(expected.Split(' '), SetUp("prod").Find());
    }

    [Fact]
    public void Members_that_were_seen_count_until_the_machine_is_set_up_for_another_hub()
    {
        SetUp("prod").Remember(["a:1", "own:1"]);
        Assert.Equal(["own:1", "a:1"], SetUp("prod").Find());
        Assert.Equal(["own:1", "old:1"], SetUp("restored").Find());
    }

    [Fact]
    public void The_home_directory_is_found_without_its_variable() => Assert.Equal(
        Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".config", "quicksilver", "login.json"),
        AdminContext.FindLoginPath(Variables.WithHome(_ => null)));

    private HubGateways SetUp(string cluster)
    {
        var context = new AdminContext(_home.Sub(".config/quicksilver/login.json"));
        Directory.CreateDirectory(context.Directory);
        File.WriteAllText(Path.Combine(context.Directory, "ca.pem"), $"authority of {cluster}");
        File.WriteAllText(Path.Combine(context.Directory, "gateways"), "own:1\nold:1\n");
        return new(context);
    }

    public void Dispose() => _home.Dispose();
}
