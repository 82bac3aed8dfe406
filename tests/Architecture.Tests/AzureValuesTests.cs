using System.Globalization;
using System.Text.RegularExpressions;
using k8s;
using k8s.Models;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>
/// Goal: the chart's values in infra/azure/values fit the deployment to Azure. Method: Helm renders them; what it prints is read with the
/// models of the API, which know every field, and compared with the Bicep files.
/// </summary>
[Trait(Tier.Name, Tier.Integration)]
public sealed class AzureValuesTests
{
    private const string Balancer = "service.beta.kubernetes.io/azure-load-balancer";

    [Fact]
    public async Task Values_for_Azure_have_the_names_and_addresses_of_the_deployment()
    {
        var clusters = Regex.Matches(Bicep("main"), @"\{ name: '(\w+)', location").Select(match => match.Groups[1].Value).ToList();
        var values = Repository.PathOf("infra", "azure", "values");
        var releases = await Task.WhenAll(clusters.Select(async cluster => await RenderAsync(
            $"--values={values}/common.yaml,{values}/{cluster}.yaml", $"--set=backup.enabled={cluster == "hub"},backup.url=s3://backup")));
        var sets = releases.Select(objects => Assert.Single(objects.OfType<V1StatefulSet>())).ToList();
        Assert.Equal(["hub", "eu", "us"], sets.Select(set => set.Name()));
        Assert.All(sets.Skip(1), region => AssertFitsBicep(releases[0], region));

        var storage = KubernetesYaml.Deserialize<V1StorageClass>(File.ReadAllText(Repository.PathOf("infra", "azure", "storage.yaml")), strict: true).Name();
        foreach (var set in sets)
        {
            Assert.Equal(storage, set.Spec.VolumeClaimTemplates[0].Spec.StorageClassName);
            var pool = set.Spec.Template.Spec.NodeSelector["kubernetes.azure.com/agentpool"];
            Assert.Contains($"parent: cluster\n  name: '{pool}'", Bicep("modules/region"), StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("hub", "central", false, "hub-0 10.10.16.10")]
    [InlineData("eu", "eu", false, "hub-eu-0 10.20.16.10")]
    [InlineData("us", "us", true, "hub-us-0 10.30.16.10")]
    [InlineData("hub", "central", true, "hub-0 10.10.16.10,hub-1 10.10.16.11,hub-2 10.10.16.12")]
    public async Task Values_for_Azure_spread_the_hub_behind_internal_load_balancers(
        string cluster, string region, bool converting, string members)
    {
        var values = Repository.PathOf("infra", "azure", "values");
        var objects = await RenderAsync(
            $"--values={values}/common.yaml,{values}/spread/all.yaml,{values}/spread/{cluster}.yaml"
                + (converting ? $",{values}/spread/converting.yaml" : ""),
            "--set=backup.url=s3://backup" + (converting && cluster == "hub" ? ",hub.members=3" : ""));

        var balancers = objects.OfType<V1Service>().Where(service => service.Spec.Type == "LoadBalancer").ToList();
        Assert.Equal(members.Split(','), balancers.Select(service => $"{service.Name()} {service.GetAnnotation($"{Balancer}-ipv4")}"));
        foreach (var service in balancers)
        {
            Assert.Equal("true", service.GetAnnotation($"{Balancer}-internal"));
            Assert.Equal("gateways", service.GetAnnotation($"{Balancer}-internal-subnet"));
            Assert.Equal([30000, 32000], service.Spec.Ports.Select(port => port.Port));
        }

        var sets = objects.OfType<V1StatefulSet>().ToLookup(set => set.Name() == region);
        Assert.Equal(converting ? 5 : 3, ValueOf(Assert.Single(sets[false]), "Quicksilver__Hub__Members").Split(',').Length);
        Assert.Equal(converting ? 5 : 3, ValueOf(Assert.Single(sets[true]), "Quicksilver__Upstreams").Split(',').Length);

        // Each cluster can restore, and one makes the backups.
        Assert.Single(objects.OfType<V1ServiceAccount>(), account => account.Name() == "backup");
        var jobs = objects.OfType<V1CronJob>().Select(job => job.Spec.JobTemplate.Spec.Template).ToList();
        Assert.Equal(cluster == "eu" ? 1 : 0, jobs.Count);
        Assert.All(jobs, pod => Assert.Equal("true", pod.Metadata.Labels["azure.workload.identity/use"]));
    }

    private static void AssertFitsBicep(List<object> hub, V1StatefulSet region)
    {
        static string Find(string file, string pattern) => Assert.Single(Regex.Matches(Bicep(file), pattern)).Groups[1].Value;

        // cidrHost counts from the first address after that of the network.
        var network = Find("main", @"name: 'hub'.*cidr: '(\d+\.\d+)\.0\.0/16'");
        var subnet = Find("modules/region", @"name: 'gateways'.*cidrSubnet\(cidr, 24, (\d+)\)");
        var first = int.Parse(Find("modules/names", $@"cidrHost\(cidrSubnet\(cidr, 24, {subnet}\), (\d+) \+ i\)"), CultureInfo.InvariantCulture) + 1;
        var members = Enumerable.Range(0, int.Parse(Find("modules/names", @"range\(0, (\d)\)"), CultureInfo.InvariantCulture)).ToList();
        var zone = Find("modules/names", @"privateDnsZones@.*\n  name: '(.*)'");
        Assert.Equal(
            members.Select(i => $"hub-{i} gateways {network}.{subnet}.{first + i}:30000"),
            hub.OfType<V1Service>().Where(service => service.Spec.Type == "LoadBalancer").Select(service =>
                $"{service.Spec.Selector["statefulset.kubernetes.io/pod-name"]} {service.GetAnnotation($"{Balancer}-internal-subnet")} "
                + $"{service.GetAnnotation($"{Balancer}-ipv4")}:{Assert.Single(service.Spec.Ports).Port}"));
        var set = hub.OfType<V1StatefulSet>().Single(one => one.Name() == "hub");
        Assert.Equal($"$(POD_NAME).{zone}:30000", ValueOf(set, "Quicksilver__AdvertisedGateway"));
        Assert.Equal(members.Select(i => $"hub-{i}.{zone}:30000"), ValueOf(region, "Quicksilver__Upstreams").Split(','));

        var backup = Assert.Single(hub.OfType<V1CronJob>());
        var pod = backup.Spec.JobTemplate.Spec.Template;
        Assert.Equal("true", pod.Metadata.Labels["azure.workload.identity/use"]);
        Assert.Equal(Find("modules/backup", "'system:serviceaccount:(.*?)'"), $"{backup.Namespace()}:{pod.Spec.ServiceAccountName}");
    }

    private static string Bicep(string name) => File.ReadAllText(Repository.PathOf("infra", "azure", $"{name}.bicep"));

    private static string ValueOf(V1StatefulSet set, string variable) =>
        set.Spec.Template.Spec.Containers[0].Env.Single(other => other.Name == variable).Value;

    /// <summary>A field that the API does not know is an error.</summary>
    private static async Task<List<object>> RenderAsync(params string[] values)
    {
        var (code, text) = await ChartRenderingTests.HelmAsync(
            ["template", "quicksilver", Repository.PathOf("infra", "chart"), "--namespace=quicksilver", "--set=image.repository=image", .. values]);
        Assert.True(code == 0, text);
        return KubernetesYaml.LoadAllFromString(text, strict: true);
    }
}
