using Quicksilver.Cli;
using Quicksilver.Testing;
using YamlDotNet.RepresentationModel;

namespace Quicksilver.Architecture.Tests;

/// <summary>Goal: the two Compose files keep their promises. Method: they are read as YAML; ComposeTests runs them.</summary>
public sealed class ComposeFileTests
{
    private const string Root = "compose.yaml";
    private const string Released = "infra/compose/compose.yaml";

    [Theory]
    [InlineData(Root)]
    [InlineData(Released)]
    public void Ports_are_on_loopback_and_volumes_keep_their_names(string file)
    {
        Assert.All(ValuesOf(file, "ports").SelectMany(Items), port => Assert.StartsWith("127.0.0.1:", port, StringComparison.Ordinal));
        Assert.Equal("quicksilver", $"{Read(file)["name"]}");
        Assert.Equal(["hub", "eu"], ((YamlMappingNode)Read(file)["volumes"]).Select(volume => $"{volume.Key}"));
    }

    [Fact]
    public void One_service_builds_the_image_and_none_pulls_it()
    {
        Assert.Single(ValuesOf(Root, "build"));
        Assert.Single(ValuesOf(Root, "image").Distinct());
        Assert.Equal(["build", "never", "never"], ValuesOf(Root, "pull_policy").Select(policy => $"{policy}"));
    }

    [Fact]
    public void The_dashboard_needs_no_host_network_and_qs_accepts_its_options()
    {
        Assert.Empty(ValuesOf(Root, "network_mode"));
        var options = Items(Read(Root)["services"]["dashboard"]["command"]).Select(word => word.Split(":-")[^1].TrimEnd('}'));
        Assert.Empty(QsCommand.Parse(QsCommand.Build(Stream.Null, TextWriter.Null), ["dashboard", .. options]).Errors);
    }

    [Fact]
    public void The_released_file_needs_no_other_file_and_no_new_option()
    {
        Assert.Empty(ValuesOf(Released, "build").Concat(ValuesOf(Released, "extends")));
        Assert.DoesNotContain("--plain-http", ValuesOf(Released, "entrypoint").Concat(ValuesOf(Released, "command")).SelectMany(Items));
    }

    /// <summary>NamedNodesTests shows that such a node rejects the host name of a web site. The other file extends these services.</summary>
    [Theory]
    [InlineData("hub")]
    [InlineData("eu")]
    public void Node_announces_a_name_below_localhost_that_its_network_knows(string node)
    {
        var service = Read(Released)["services"][node];
        Assert.StartsWith($"{node}.localhost:", $"{service["environment"]["Quicksilver__AdvertisedGateway"]}", StringComparison.Ordinal);
        Assert.Equal([$"{node}.localhost"], Items(service["networks"]["default"]["aliases"]));
    }

    private static IEnumerable<string> Items(YamlNode list) => ((YamlSequenceNode)list).Select(item => $"{item}");

    private static IEnumerable<YamlNode> ValuesOf(string file, string key) =>
        from service in (YamlMappingNode)Read(file)["services"]
        from setting in (YamlMappingNode)service.Value
        where $"{setting.Key}" == key
        select setting.Value;

    private static YamlNode Read(string file)
    {
        using var text = File.OpenText(Repository.PathOf(file));
        var yaml = new YamlStream();
        yaml.Load(text);
        return yaml.Documents[0].RootNode;
    }
}
