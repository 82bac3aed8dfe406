using Quicksilver.Cli;
using Quicksilver.Testing;
using YamlDotNet.RepresentationModel;

namespace Quicksilver.Architecture.Tests;

/// <summary>Goal: the Compose file keeps its promises. Method: it is read as YAML; ComposeTests runs it.</summary>
public sealed class ComposeFileTests
{
    [Fact]
    public void Ports_are_on_loopback_and_volumes_keep_their_names()
    {
        Assert.All(ValuesOf("ports").SelectMany(Items), port => Assert.StartsWith("127.0.0.1:", port, StringComparison.Ordinal));
        Assert.Equal("quicksilver", $"{Read()["name"]}");
        Assert.Equal(["hub", "eu"], ((YamlMappingNode)Read()["volumes"]).Select(volume => $"{volume.Key}"));
    }

    [Fact]
    public void One_service_builds_the_image_and_none_pulls_it()
    {
        Assert.Single(ValuesOf("build"));
        Assert.Empty(ValuesOf("image"));
        Assert.Equal(["build"], ValuesOf("pull_policy").Select(policy => $"{policy}"));
        Assert.Equal(["never", "never", "never"], ValuesOf("<<").Select(shared => $"{shared["pull_policy"]}"));
    }

    [Fact]
    public void The_dashboard_needs_no_host_network_and_qs_accepts_its_options()
    {
        Assert.Empty(ValuesOf("network_mode"));
        var options = Items(Read()["services"]["dashboard"]["command"]).Select(word => word.Split(":-")[^1].TrimEnd('}'));
        Assert.Empty(QsCommand.Parse(QsCommand.Build(Stream.Null, TextWriter.Null), ["dashboard", .. options]).Errors);
    }

    /// <summary>A release publishes this file alone.</summary>
    [Fact]
    public void The_file_needs_no_other_file() => Assert.Empty(ValuesOf("extends").Concat(ValuesOf("env_file")));

    /// <summary>NamedNodesTests shows that such a node rejects the host name of a web site.</summary>
    [Theory]
    [InlineData("hub")]
    [InlineData("eu")]
    public void Node_announces_a_name_below_localhost_that_its_network_knows(string node)
    {
        var service = Read()["services"][node];
        Assert.StartsWith($"{node}.localhost:", $"{service["environment"]["Quicksilver__AdvertisedGateway"]}", StringComparison.Ordinal);
        Assert.Equal([$"{node}.localhost"], Items(service["networks"]["default"]["aliases"]));
    }

    private static IEnumerable<string> Items(YamlNode list) => ((YamlSequenceNode)list).Select(item => $"{item}");

    private static IEnumerable<YamlNode> ValuesOf(string key) =>
        from service in (YamlMappingNode)Read()["services"]
        from setting in (YamlMappingNode)service.Value
        where $"{setting.Key}" == key
        select setting.Value;

    private static YamlNode Read()
    {
        using var text = File.OpenText(Repository.PathOf("compose.yaml"));
        var yaml = new YamlStream();
        yaml.Load(text);
        return yaml.Documents[0].RootNode;
    }
}
