using System.Globalization;
using System.Text.RegularExpressions;
using k8s;
using k8s.Models;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>
/// Goal: the parts of infra/kubernetes and infra/azure/values that no test runs on kubelets fit together. Method: kubectl builds all
/// directories in two runs, and Helm the values; what they print is read with the models of the API, which know every field.
/// </summary>
[Trait(Tier.Name, Tier.Integration)]
public sealed class ManifestTests
{
    private const string Component = "app.kubernetes.io/component";
    private const string Balancer = "service.beta.kubernetes.io/azure-load-balancer";

    /// <summary>Kinds of cert-manager, with the fields that the manifests use.</summary>
    private static readonly Dictionary<string, Type> OtherKinds = new()
    {
        ["cert-manager.io/v1/Certificate"] = typeof(Certificate),
        ["cert-manager.io/v1/Issuer"] = typeof(Issuer),
    };

    /// <summary>What can be applied together. The Azure overlays have the hub and the region.</summary>
    private static readonly Lazy<Task<List<object>>> Objects =
        new(() => BuildAsync("namespace", "azure/hub", "dashboard", "backup", "sharded/owners", "sharded/edges"));

    private static readonly Lazy<Task<List<object>>> Others = new(() => BuildAsync("azure/eu", "restore"));

    [Fact]
    public async Task Generated_manifests_are_those_of_the_chart() =>
        await RunAsync(Repository.PathOf("infra", "kubernetes", "render.sh"), "--check");

    [Fact]
    public async Task Nodes_have_known_settings_and_certificates_for_all_pods_and_their_names()
    {
        var settings = Document.TablesWith("key", "default").SelectMany(table => table.Rows)
            .Select(row => $"Quicksilver__{row[0].Trim('`').Replace(":", "__", StringComparison.Ordinal)}").ToList();
        List<object> objects = [.. await Objects.Value, .. await Others.Value];
        var certificates = objects.OfType<Certificate>().ToDictionary(certificate => certificate.Spec.SecretName, one => one.Spec);
        foreach (var set in objects.OfType<V1StatefulSet>())
        {
            var pod = set.Spec.Template.Spec;
            var variables = Assert.Single(pod.Containers).Env.Select(variable => variable.Name).ToList();
            Assert.Empty(variables.Where(name => name.StartsWith("Quicksilver__", StringComparison.Ordinal)).Except(settings));
            Assert.Equal("OnDelete", set.Spec.UpdateStrategy.Type);

            // The ca.crt of a secret holds one authority, and a change of the authority needs two.
            var sources = pod.Volumes.Single(volume => volume.Name == "secrets").Projected.Sources;
            Assert.Single(sources, source => source.ConfigMap?.Name == "authorities");

            var region = set.Name() == "hub" ? "hub" : ValueOf(set, "Quicksilver__Region");
            for (var i = 0; i < (region == "hub" ? set.Spec.Replicas : 16); i++)
            {
                var node = $"{set.Name()}-{i}";
                Assert.Equal([$"quicksilver://prod/{region}/{node}"], certificates[node].Uris);
                Assert.Contains($"*.{set.Spec.ServiceName}.quicksilver.svc", certificates[node].DnsNames);
                var secret = sources.Single(source => source.Secret?.Name == node).Secret;
                Assert.Equal([$"{node}.pem", $"{node}.key"], secret.Items.Select(item => item.Path));
                Assert.Equal(i >= set.Spec.Replicas, secret.Optional == true);
            }
        }
    }

    [Fact]
    public async Task Each_set_of_a_sharded_region_has_an_operator_that_no_service_or_budget_takes_for_a_node()
    {
        var objects = await Objects.Value;
        var sets = objects.OfType<V1StatefulSet>().Where(set => set.Name() != "hub").ToList();
        Assert.Equal(["ap", "ap"], sets.Select(set => ValueOf(set, "Quicksilver__Region")));
        Assert.Distinct(sets.Select(set => set.Spec.Selector.MatchLabels[Component]));
        foreach (var set in sets)
        {
            var pod = objects.OfType<V1Deployment>().Single(deployment => deployment.Name() == $"{set.Name()}-operator").Spec.Template;
            Assert.Contains($"\"sets\":[{{\"name\":\"{set.Name()}\"", pod.Spec.Containers[0].Env[0].Value, StringComparison.Ordinal);
            Assert.Equal($"{set.Name()}-operator", pod.Metadata.Labels[Component]);
        }
    }

    [Fact]
    public async Task Restore_has_no_volume_that_its_deletion_would_take_along() =>
        Assert.Empty((await Others.Value).OfType<V1PersistentVolumeClaim>());

    [Fact]
    public async Task Overlays_for_Azure_have_the_names_and_addresses_of_the_deployment() =>
        AssertFitsBicep(await Objects.Value, Assert.Single((await Others.Value).OfType<V1StatefulSet>()));

    [Fact]
    public async Task Values_for_Azure_have_the_names_and_addresses_of_the_deployment()
    {
        var clusters = Regex.Matches(Bicep("main"), @"\{ name: '(\w+)', location").Select(match => match.Groups[1].Value).ToList();
        var values = Repository.PathOf("infra", "azure", "values");
        var releases = await Task.WhenAll(clusters.Select(async cluster => Load(await RunAsync(
            "helm", "template", "quicksilver", Repository.PathOf("infra", "chart"), "--namespace=quicksilver", "--set=image.repository=image",
            $"--values={values}/common.yaml,{values}/{cluster}.yaml", $"--set=backup.enabled={cluster == "hub"},backup.url=s3://backup"))));
        var sets = releases.Select(objects => Assert.Single(objects.OfType<V1StatefulSet>())).ToList();
        Assert.Equal(["hub", "eu", "us"], sets.Select(set => set.Name()));
        Assert.All(sets.Skip(1), region => AssertFitsBicep(releases[0], region));

        var storage = Assert.Single((await Objects.Value).OfType<V1StorageClass>()).Name();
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
        var objects = Load(await RunAsync(
            "helm", "template", "quicksilver", Repository.PathOf("infra", "chart"), "--namespace=quicksilver",
            $"--values={values}/common.yaml,{values}/spread/all.yaml,{values}/spread/{cluster}.yaml"
                + (converting ? $",{values}/spread/converting.yaml" : ""),
            "--set=image.repository=image,backup.url=s3://backup" + (converting && cluster == "hub" ? ",hub.members=3" : "")));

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
    private static List<object> Load(string yaml) => KubernetesYaml.LoadAllFromString(yaml, OtherKinds, strict: true);

    private static async Task<List<object>> BuildAsync(params string[] directories)
    {
        using var overlay = new TempDirectory();
        var paths = directories.Select(directory => Path.GetRelativePath(overlay.Path, Repository.PathOf("infra", "kubernetes", directory)));
        File.WriteAllText(overlay.Sub("kustomization.yaml"), $"resources: [{string.Join(", ", paths)}]");
        return Load(await RunAsync("kubectl", "kustomize", overlay.Path));
    }

    private static async Task<string> RunAsync(string program, params string[] args)
    {
        await using var process = ChildProcess.StartFile(program, args);
        var code = await process.WaitAsync(TestContext.Current.CancellationToken);
        Assert.SkipWhen(code == 127 && Needs.Find("helm") is null, "This needs helm (the package kubernetes-helm of conda-forge).");
        Assert.SkipWhen(
            code != 0 && !await HasKubectlAsync(),
            "This needs kubectl 1.27 or later, which Debian 12 does not have (the package kubernetes-client of conda-forge does).");
        Assert.True(code == 0 && process.Errors.Trim().Length == 0, process.Output + process.Errors);
        return process.Output;
    }

    /// <summary>Version 5 of Kustomize came with kubectl 1.27.</summary>
    private static async Task<bool> HasKubectlAsync()
    {
        await using var kubectl = ChildProcess.StartFile("kubectl", ["version", "--client"]);
        await kubectl.WaitAsync(TestContext.Current.CancellationToken);
        return Regex.IsMatch(kubectl.Output, "Kustomize Version: v[5-9]");
    }

    private sealed class Certificate : IKubernetesObject
    {
        public required string ApiVersion { get; set; }

        public required string Kind { get; set; }

        public required V1ObjectMeta Metadata { get; set; }

        public required CertificateSpec Spec { get; set; }
    }

    private sealed class CertificateSpec
    {
        public required string SecretName { get; set; }

        public required List<string> Uris { get; set; }

        public required List<string> DnsNames { get; set; }

        public required List<string> Usages { get; set; }

        public required Dictionary<string, string> PrivateKey { get; set; }

        public required Dictionary<string, string> IssuerRef { get; set; }

        public required string Duration { get; set; }

        public required string RenewBefore { get; set; }
    }

    private sealed class Issuer : IKubernetesObject
    {
        public required string ApiVersion { get; set; }

        public required string Kind { get; set; }

        public required V1ObjectMeta Metadata { get; set; }

        public required Dictionary<string, Dictionary<string, string>> Spec { get; set; }
    }
}
