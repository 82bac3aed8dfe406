using System.Globalization;
using System.Text;
using Microsoft.Extensions.Configuration;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: what the manual says of the configuration is what a node takes. Method: the examples of all pages are read as a node reads them; the reference
/// of the settings has the defaults that count.
/// </summary>
public sealed class DocumentedSettingsTests
{
    private static readonly Dictionary<string, string?> Hub = new()
    {
        ["Role"] = "hub", ["NodeId"] = "hub-0", ["DataDirectory"] = "/data/hub-0", ["Hub:Members"] = "hub-0=127.0.0.1:32000",
    };

    private static readonly Dictionary<string, string?> Replica = new()
    {
        ["Role"] = "replica", ["NodeId"] = "eu-0", ["Region"] = "eu", ["DataDirectory"] = "/data/eu-0", ["Upstreams"] = "127.0.0.1:30000",
    };

    /// <summary>Key and default of every row of the tables of settings.</summary>
    private static IEnumerable<(string Key, string Default)> Rows() =>
        from table in Document.TablesWith("key", "default")
        from row in table.Rows
        select (row[0].Trim('`'), row[1]);

    private static NodeSettings Read(IConfiguration configuration) => Assert.Single(SettingsReader.Read(configuration, "Production").Nodes);

    private static NodeSettings Read(Dictionary<string, string?> settings) => Read(
        new ConfigurationBuilder().AddInMemoryCollection(settings.Select(setting => KeyValuePair.Create($"Quicksilver:{setting.Key}", setting.Value))).Build());

    [Fact]
    public void The_example_of_a_hub_node_is_taken_from_its_file()
    {
        var nodes = new List<NodeSettings>();
        foreach (var file in Document.All.SelectMany(page => page.Blocks()).Where(block => block.Language == "json"))
        {
            using var stream = new MemoryStream(Encoding.UTF8.GetBytes(string.Join('\n', file.Lines)));
            var configuration = new ConfigurationBuilder().AddJsonStream(stream).Build();
            if (configuration.GetSection("Quicksilver:NodeId").Value is { } name)
            {
                nodes.Add(Read(configuration));
                Assert.Equal(NodeId.Parse(name), nodes[^1].NodeId);
            }
        }

        Assert.Contains(nodes, node => node is { Role: NodeRole.Hub, HubMembers.Count: 3 });
    }

    [Fact]
    public void The_examples_of_nodes_are_taken_from_environment_and_command_line()
    {
        var examples = Document.All.SelectMany(page => page.Blocks()).Where(block => block.Language == "sh").SelectMany(block => block.Commands())
            .Where(command => command.StartsWith("Quicksilver__", StringComparison.Ordinal)).ToList();
        Assert.NotEmpty(examples);
        foreach (var example in examples)
        {
            var words = DocumentBlock.Words(example);
            var environment = words.TakeWhile(word => word.StartsWith("Quicksilver__", StringComparison.Ordinal))
                .Select(word => word.Replace("__", ":", StringComparison.Ordinal).Split('=', 2)).ToDictionary(pair => pair[0], pair => (string?)pair[1]);
            string[] args = [.. words.Where(word => word.StartsWith("--Quicksilver:", StringComparison.Ordinal))];
            var configuration = new ConfigurationBuilder().AddInMemoryCollection(environment).AddCommandLine(args).Build();
            var node = Read(configuration);
            var role = Enum.Parse<NodeRole>(configuration["Quicksilver:Role"]!, ignoreCase: true);
            Assert.Equal((role, environment["Quicksilver:NodeId"]), (node.Role, $"{node.NodeId}"));
            Assert.Equal(configuration["Quicksilver:Ports:Gateway"] ?? "30000", $"{node.Ports.Gateway}");
            Assert.Equal(configuration["Quicksilver:Upstreams"]?.Split(',').Length ?? 0, node.Upstreams.Count);
        }
    }

    [Fact]
    public void A_setting_with_its_documented_default_is_as_one_that_is_not_set()
    {
        var compared = 0;
        foreach (var (key, said) in Rows().Where(row => !row.Key.StartsWith("Development:", StringComparison.Ordinal)))
        {
            // A number may be followed by what it is in other units; what is no value is told in words.
            var value = said.Trim('`').Split(" (")[0].Replace(",", "", StringComparison.Ordinal);
            if (value is "all" or "none" or "automatic" || said.Contains("required", StringComparison.Ordinal))
            {
                continue;
            }

            compared++;
            var settings = key.StartsWith("Hub:", StringComparison.Ordinal) ? Hub : Replica;
            Assert.Equal((key, Text(Read(settings))), (key, Text(Read(new Dictionary<string, string?>(settings) { [key] = value }))));
        }

        Assert.True(compared > 15, $"{compared} settings with a default");
    }

    /// <summary>All of a node's settings as text: lists by what they are, everything else by its value.</summary>
    private static string Text(NodeSettings settings) => string.Create(CultureInfo.InvariantCulture, $"{settings}");
}
