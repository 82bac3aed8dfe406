using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using System.Xml;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>
/// Goal: infra/azure has no fault that can be found without Azure, and keeps the resources of existing deployments. Method: Bicep's own
/// check, which knows the properties of every resource, and its evaluation of this template and the released one.
/// </summary>
public sealed class BicepTests(BicepCompiler bicep) : IClassFixture<BicepCompiler>
{
    private static readonly string Source = Repository.PathOf("infra", "azure");

    [Theory(Explicit = true)]
    [InlineData("main.bicep")]
    [InlineData("alerts.bicep")]
    public async Task Bicep_has_nothing_to_say_of_the_deployment(string template) =>
        Assert.Equal("", await bicep.RunAsync("lint", Path.Combine(Source, template)));

    [Theory(Explicit = true)]
    [InlineData("")]
    [InlineData("""
        param regions = [{ name: 'only', location: 'uksouth', cidr: '10.50.0.0/16' }]
        param prefix = 'own'
        param machines = 5
        param machineSize = 'Standard_E8ds_v5'
        """)]
    public async Task Released_parameters_give_the_released_resources_and_outputs(string parameters)
    {
        var before = await EvaluateReleasedAsync(parameters);
        var after = await EvaluateAsync(Source, parameters);

        Assert.Equal(Resources(before).Select(one => one.ToJsonString()), Resources(after).Select(one => one.ToJsonString()));
        Assert.True(JsonNode.DeepEquals(before["outputs"], after["outputs"]), after["outputs"]!.ToJsonString());
    }

    [Fact(Explicit = true)]
    public async Task Spreading_a_released_deployment_changes_only_the_tier_of_its_registry()
    {
        var before = await EvaluateReleasedAsync("");
        var after = await EvaluateAsync(Source, "param spread = true");

        Assert.Single(OfType(before, "registries"))["sku"]!["name"] = "Premium";
        var deployed = Resources(after).ToDictionary(one => Text(one, "id"), one => one.ToJsonString());
        foreach (var resource in Resources(before))
        {
            // The first account and its identity leave the template, so a deployment does not touch them.
            var id = Text(resource, "id");
            Assert.Equal(id.Contains("backup", StringComparison.Ordinal) ? null : resource.ToJsonString(), deployed.GetValueOrDefault(id));
        }

        // The names of accounts are global.
        Assert.NotEqual(Texts(before, "storageAccounts", "name"), Texts(after, "storageAccounts", "name"));
        AssertIsSpread(after);
    }

    [Fact(Explicit = true)]
    public async Task New_deployment_on_Azure_depends_on_no_single_region()
    {
        using var directory = new TempDirectory();
        FileTree.Copy(Source, directory.Path);

        var deployment = await bicep.EvaluateAsync(directory.Sub("regions.bicepparam"));

        AssertIsSpread(deployment);
        Assert.Equal(["stable"], Texts(deployment, "managedClusters", "properties.autoUpgradeProfile.upgradeChannel").Distinct());
        Assert.Equal(["3"], Texts(deployment, "agentPools", "properties.upgradeSettings.maxSurge").Distinct());
        Assert.DoesNotContain("westeurope", deployment.ToJsonString(), StringComparison.Ordinal);
    }

    [Fact(Explicit = true)]
    public async Task Parameters_avoid_a_family_of_machines_and_a_zone()
    {
        var deployment = await EvaluateAsync(Source, """
            param regions = [{ name: 'hub', location: 'uksouth', cidr: '10.10.0.0/16', zones: ['2', '3'] }]
            param machineSize = 'Standard_D2s_v6'
            param systemMachineSize = 'Standard_D4s_v6'
            param systemMachines = 2
            """);

        static string Describe(JsonNode pool) =>
            $"{pool["count"]} {pool["vmSize"]} {string.Join(",", pool["availabilityZones"]!.AsArray())}";
        var cluster = Assert.Single(OfType(deployment, "managedClusters"));
        Assert.Equal("2 Standard_D4s_v6 2,3", Describe(cluster["properties"]!["agentPoolProfiles"]![0]!));
        Assert.Equal("3 Standard_D2s_v6 2,3", Describe(Assert.Single(OfType(deployment, "agentPools"))["properties"]!));
    }

    [Fact(Explicit = true)]
    public async Task Released_parameter_file_gives_the_released_resources()
    {
        using var released = new TempDirectory();
        using var current = new TempDirectory();
        Releases.Extract(Releases.Last, released.Path);
        FileTree.Copy(Source, current.Path);

        var before = WithoutPostgreSql(await bicep.EvaluateAsync(released.Sub("infra/azure/spread.bicepparam")));
        var after = await bicep.EvaluateAsync(current.Sub("spread.bicepparam"));

        Assert.Equal(Resources(before).Select(one => one.ToJsonString()), Resources(after).Select(one => one.ToJsonString()));
    }

    [Fact(Explicit = true)]
    public async Task Rule_groups_are_within_the_limits_of_Azure_and_alert_with_its_labels()
    {
        using var directory = new TempDirectory();
        FileTree.Copy(Repository.PathOf("infra"), directory.Path);
        File.WriteAllText(directory.Sub("own.bicepparam"), """
            using 'azure/alerts.bicep'
            param workspace = '/workspace'
            param actionGroup = '/actions'
            param location = 'uksouth'
            param without = 'QuicksilverHubDegraded, QuicksilverBackupOld'
            """);

        var deployment = await bicep.EvaluateAsync(directory.Sub("own.bicepparam"));

        var groups = Resources(deployment).Select(group => group["properties"]!["rules"]!.AsArray()).ToList();
        Assert.All(groups, group => Assert.InRange(group.Count, 1, 20));
        Assert.DoesNotContain("otel_scope", deployment.ToJsonString(), StringComparison.Ordinal);
        var rules = groups.SelectMany(group => group).Select(rule => rule!).ToList();
        Assert.Equal(
            ["QuicksilverHubDegraded", "QuicksilverBackupOld"],
            rules.Where(rule => (bool?)rule["enabled"] == false).Select(rule => Text(rule, "alert")));

        var forPrometheus = rules.Select(rule => new
        {
            record = (string?)rule["record"] ?? "",
            alert = (string?)rule["alert"] ?? "",
            expr = Text(rule, "expression").Replace("ALERTS", "not_in_azure", StringComparison.Ordinal),
            @for = $"{XmlConvert.ToTimeSpan((string?)rule["for"] ?? "PT0M").TotalMinutes}m",
        });
        var file = directory.Sub("rules.yml");
        File.WriteAllText(file, JsonSerializer.Serialize(new { groups = new[] { new { name = "azure", rules = forPrometheus } } }));
        await RuleLayoutTests.CheckAlertsAsync(RuleLayoutTests.ThreeBesideThree, file, "qs_");
    }

    private static void AssertIsSpread(JsonNode deployment)
    {
        // All lists are in the order eu, hub, us.
        var locations = Texts(deployment, "managedClusters", "location");
        Assert.Equal(3, locations.Distinct().Count());
        Assert.Equal(locations, Texts(deployment, "resourceGroups", "location"));

        var networks = Texts(deployment, "virtualNetworks", "id");
        Assert.Equal(
            networks.SelectMany(own => networks.Where(other => other != own).Select(other => (own, other))),
            OfType(deployment, "virtualNetworkPeerings").Select(peering =>
                (Text(peering, "id").Split("/virtualNetworkPeerings")[0], Text(peering, "properties.remoteVirtualNetwork.id"))));

        Assert.Equal(["Premium"], Texts(deployment, "registries", "sku.name"));
        var copies = Texts(deployment, "registries", "location").Concat(Texts(deployment, "replications", "location"));
        Assert.Equal(locations.Order(), copies.Order());

        Assert.Equal(
            ["Wednesday", "Wednesday", "Monday", "Monday", "Friday", "Friday"],
            Texts(deployment, "maintenanceConfigurations", "properties.maintenanceWindow.schedule.weekly.dayOfWeek"));

        var account = Assert.Single(OfType(deployment, "storageAccounts"));
        var identity = Assert.Single(OfType(deployment, "userAssignedIdentities"), one => Text(one, "name") == "quicksilver-backup");
        Assert.Equal("Standard_RAGRS", Text(account, "sku.name"));
        Assert.Equal((locations[0], locations[0]), (Text(account, "location"), Text(identity, "location")));
        Assert.Equal(3, Texts(deployment, "federatedIdentityCredentials", "properties.issuer").Distinct().Count());

        var values = string.Concat(Directory.GetFiles(Path.Combine(Source, "values", "spread")).Select(File.ReadAllText));
        Assert.Equal(
            Regex.Matches(values, @"hub[-a-z]*\d: [\d.]+").Select(member => $"quicksilver.internal/{member.Value}").Order(),
            OfType(deployment, "A").Select(one => $"{one["name"]}: {one["properties"]!["aRecords"]![0]!["ipv4Address"]}").Order());
    }

    private async Task<JsonNode> EvaluateReleasedAsync(string parameters)
    {
        using var directory = new TempDirectory();
        Releases.Extract(Releases.Last, directory.Path);
        return WithoutPostgreSql(await EvaluateAsync(directory.Sub("infra/azure"), parameters));
    }

    /// <summary>The released template has an empty subnet and an output for PostgreSQL, which a new deployment removes.</summary>
    private static JsonNode WithoutPostgreSql(JsonNode released)
    {
        foreach (var network in OfType(released, "virtualNetworks"))
        {
            Assert.Equal(1, network["properties"]!["subnets"]!.AsArray().RemoveAll(subnet => Text(subnet!, "name") == "postgresql"));
        }

        released["outputs"]!.AsObject().Remove("postgresql");
        return released;
    }

    private async Task<JsonNode> EvaluateAsync(string source, string parameters)
    {
        using var directory = new TempDirectory();
        FileTree.Copy(source, directory.Path);
        File.WriteAllText(directory.Sub("own.bicepparam"), $"using 'main.bicep'\nparam administrators = 'group'\n{parameters}\n");
        return await bicep.EvaluateAsync(directory.Sub("own.bicepparam"));
    }

    private static IEnumerable<JsonNode> Resources(JsonNode deployment) =>
        deployment["predictedResources"]!.AsArray().Select(one => one!).OrderBy(one => Text(one, "id"), StringComparer.Ordinal);

    private static IEnumerable<JsonNode> OfType(JsonNode deployment, string type) =>
        Resources(deployment).Where(one => Text(one, "type").EndsWith($"/{type}", StringComparison.Ordinal));

    private static List<string> Texts(JsonNode deployment, string type, string path) =>
        [.. OfType(deployment, type).Select(one => Text(one, path))];

    private static string Text(JsonNode resource, string path) => path.Split('.').Aggregate(resource, (node, key) => node[key]!).ToString();
}
