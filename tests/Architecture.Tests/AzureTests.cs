using System.Text.RegularExpressions;
using k8s;
using k8s.Models;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>
/// Goal: the chart and the guides keep to the documented limits of AKS and Azure Monitor. Method: Helm renders the chart, and the
/// templates are read as text. <see cref="BicepTests"/> evaluates them.
/// </summary>
[Trait(Tier.Name, Tier.Integration)]
public sealed class AzureTests
{
    private static readonly string Chart = Repository.PathOf("infra", "chart");

    [Fact]
    public async Task The_small_values_fit_on_one_machine_and_request_what_the_guide_states()
    {
        var text = await RenderAsync(Chart, "-f", Repository.PathOf("infra", "azure", "values", "small.yaml"));
        var objects = KubernetesYaml.LoadAllFromString(text, strict: true);
        var nodes = objects.OfType<V1StatefulSet>().SelectMany(set => Enumerable.Repeat(set.Spec.Template, set.Spec.Replicas ?? 1)).ToList();
        var pods = nodes.Concat(objects.OfType<V1Deployment>().Select(one => one.Spec.Template)).ToList();
        decimal Total(string resource) => pods.Sum(pod => pod.Spec.Containers[0].Resources.Requests[resource].ToDecimal());

        const int DataDisks = 4;
        Assert.DoesNotContain("a-hub-1.a-hub", text, StringComparison.Ordinal);
        Assert.InRange(nodes.Count, 1, DataDisks);
        var requests = FormattableString.Invariant($"{Total("cpu") * 1000:0}m of CPU and {Total("memory") / (1 << 30):0.##} GiB");
        Assert.Contains(requests, Read("README.md"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("own")]
    public async Task The_collector_of_Azure_finds_the_monitor_and_may_read_what_it_names(string tokenSecret)
    {
        string[] values = ["--set", $"podMonitor.enabled=true,podMonitor.azure=true,podMonitor.tokenSecret={tokenSecret}"];
        var monitor = await RenderAsync(Chart, [.. values, "-s", "templates/monitoring.yaml"]);
        var rights = KubernetesYaml.LoadAllFromString(await RenderAsync(Chart, [.. values, "-s", "templates/azure-monitor.yaml"]), strict: true);

        Assert.Contains("apiVersion: azmonitoring.coreos.com/v1\n", monitor, StringComparison.Ordinal);
        Assert.Equal(["helm_release", "qs_node", "qs_region"], Regex.Matches(monitor, @"(?<=targetLabel: )\w+").Select(one => one.Value));
        var (role, binding) = (rights.OfType<V1Role>().Single(), rights.OfType<V1RoleBinding>().Single());
        Assert.Equal((role.Name(), "ama-metrics-serviceaccount"), (binding.RoleRef.Name, binding.Subjects.Single().Name));
        Assert.Equal(["get", "list", "watch"], role.Rules.Single(rule => rule.Resources.Contains("secrets")).Verbs);
        Assert.Subset(
            role.Rules.Single(rule => rule.Resources.Contains("configmaps")).ResourceNames.ToHashSet(),
            Regex.Matches(monitor, @"(?<=configMap: \{ name: )[-\w]+").Select(one => one.Value).ToHashSet());
    }

    /// <summary>With --reuse-values, Helm takes the values of the old chart in place of those of the new one.</summary>
    [Fact]
    public async Task Reused_values_of_the_last_release_keep_their_monitor_and_rules()
    {
        using var released = new TempDirectory();
        using var chart = new TempDirectory();
        Releases.Extract(Releases.Last, released.Path);
        FileTree.Copy(Chart, chart.Path);
        File.Copy(released.Sub("infra/chart/values.yaml"), chart.Sub("values.yaml"), overwrite: true);

        var text = await RenderAsync(chart.Path, "--set", "podMonitor.enabled=true,prometheusRule.enabled=true");

        Assert.Contains("apiVersion: monitoring.coreos.com/v1\nkind: PodMonitor", text, StringComparison.Ordinal);
        Assert.Contains("record: quicksilver:site_hub", text, StringComparison.Ordinal);
    }

    [Fact]
    public void Only_a_new_deployment_gets_minor_upgrades_and_a_surge_in_each_zone()
    {
        var command = Document.All.SelectMany(page => page.Blocks()).SelectMany(block => block.Commands())
            .Single(line => line.Contains(".bicepparam", StringComparison.Ordinal));
        var parameters = Read(Regex.Match(command, @"\w+\.bicepparam").Value);

        Assert.Contains("param upgradeChannel = 'stable'", parameters, StringComparison.Ordinal);
        Assert.Contains("param surgeInEachZone = true", parameters, StringComparison.Ordinal);
        Assert.Matches("param upgradeChannel .* = 'patch'", Read("main.bicep"));
        Assert.Contains("param surgeInEachZone bool = false", Read("main.bicep"), StringComparison.Ordinal);
        Assert.DoesNotMatch("upgradeChannel|surgeInEachZone", Read("spread.bicepparam"));
    }

    /// <summary>The guides use one namespace in several clusters, and each of them changes the current context.</summary>
    [Fact]
    public void A_command_that_deletes_something_names_its_cluster()
    {
        var deletions = Document.All.Where(page => page.Path.StartsWith("infra/azure/", StringComparison.Ordinal))
            .SelectMany(page => page.Blocks()).SelectMany(block => block.Lines)
            .Where(line => Regex.IsMatch(line, @"\b(kubectl|helm)\b.* (delete|uninstall) ")).ToList();

        Assert.NotEmpty(deletions);
        Assert.All(deletions, line => Assert.Contains("-context ", line, StringComparison.Ordinal));
    }

    private static string Read(string name) => File.ReadAllText(Repository.PathOf("infra", "azure", name));

    private static async Task<string> RenderAsync(string chart, params string[] args)
    {
        var (code, text) = await ChartRenderingTests.HelmAsync(["template", "a", chart, "--set", "image.repository=r", .. args]);
        Assert.True(code == 0, text);
        return text;
    }
}
