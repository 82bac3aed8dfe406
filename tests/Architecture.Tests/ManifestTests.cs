using k8s;
using k8s.Models;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>
/// Goal: Kubernetes takes the manifests of infra/kubernetes, and a node the settings in them. Method: kubectl builds each directory; what it prints is read
/// with the models of the API, which know every field, and compared with the manual's settings.
/// </summary>
public sealed class ManifestTests
{
    /// <summary>Kinds of cert-manager, with the fields that the manifests use.</summary>
    private static readonly Dictionary<string, Type> OtherKinds = new()
    {
        ["cert-manager.io/v1/Certificate"] = typeof(Certificate),
        ["cert-manager.io/v1/Issuer"] = typeof(Issuer),
    };

    private static readonly HashSet<string> Settings =
        [.. Document.TablesWith("key", "default").SelectMany(table => table.Rows).Select(row => $"Quicksilver__{row[0].Trim('`').Replace(":", "__", StringComparison.Ordinal)}")];

    /// <summary>What can be applied: the others are parts of these.</summary>
    public static TheoryData<string> Directories =>
    [
        .. Directory.EnumerateFiles(Repository.PathOf("infra", "kubernetes"), "kustomization.yaml", SearchOption.AllDirectories)
            .Where(file => File.ReadLines(file).Contains("kind: Kustomization")).Select(file => Path.GetRelativePath(Repository.Root, Path.GetDirectoryName(file)!)).Order(),
    ];

    [Theory]
    [MemberData(nameof(Directories))]
    public async Task Manifests_have_only_known_fields_and_settings_and_a_certificate_for_each_node(string directory)
    {
        var objects = await LoadAsync(directory);
        Assert.NotEmpty(objects);
        var certificates = objects.OfType<Certificate>().ToDictionary(certificate => certificate.Spec.SecretName, certificate => Assert.Single(certificate.Spec.Uris));

        // The ca.crt of a secret holds one authority, and a change of the authority needs two.
        var pods = objects.Select(one => (one as V1StatefulSet)?.Spec.Template ?? (one as V1Deployment)?.Spec.Template ?? (one as V1CronJob)?.Spec.JobTemplate.Spec.Template);
        foreach (var sources in pods.SelectMany(pod => pod?.Spec.Volumes ?? []).Select(volume => volume.Projected?.Sources).OfType<IList<V1VolumeProjection>>())
        {
            Assert.Single(sources, source => source.ConfigMap?.Name == "authorities");
            Assert.DoesNotContain(sources.SelectMany(source => source.Secret?.Items ?? []), item => item.Path == "ca.pem");
        }

        foreach (var set in objects.OfType<V1StatefulSet>())
        {
            var pod = set.Spec.Template.Spec;
            var variables = Assert.Single(pod.Containers).Env;
            Assert.Empty(variables.Select(variable => variable.Name).Where(name => name.StartsWith("Quicksilver__", StringComparison.Ordinal)).Except(Settings));

            // A variable takes the values only of those before it.
            var seen = new HashSet<string>();
            Assert.All(variables, variable => Assert.True(seen.Add(variable.Name) && (variable.Value is not ['$', '(', .. var rest] || seen.Contains(rest[..rest.IndexOf(')', StringComparison.Ordinal)])), variable.Name));

            var region = variables.FirstOrDefault(variable => variable.Name == "Quicksilver__Region")?.Value ?? "hub";
            Assert.Equal(region == "hub" ? "OnDelete" : null, set.Spec.UpdateStrategy?.Type);
            var files = pod.Volumes.Where(volume => volume.Projected is not null).SelectMany(volume => volume.Projected.Sources)
                .Where(source => source.Secret is not null).ToLookup(source => source.Secret.Name, source => source.Secret.Items);
            for (var i = 0; i < set.Spec.Replicas; i++)
            {
                var node = $"{set.Metadata.Name}-{i}";
                Assert.Equal($"quicksilver://prod/{region}/{node}", certificates[node]);
                Assert.Superset(new HashSet<string> { $"{node}.pem", $"{node}.key" }, files[node].Single().Select(item => item.Path).ToHashSet());
            }
        }
    }

    [Fact]
    public async Task Other_regions_on_Azure_reach_each_hub_member_where_it_says_that_it_is()
    {
        var hub = await LoadAsync("infra/kubernetes/azure/hub");
        var ways = hub.OfType<V1Service>().Where(service => service.Spec.Type == "LoadBalancer")
            .Select(service => (Pod: service.Spec.Selector["statefulset.kubernetes.io/pod-name"], Assert.Single(service.Spec.Ports).Port)).ToList();
        var set = Assert.Single(hub.OfType<V1StatefulSet>());
        Assert.Equal(Enumerable.Range(0, set.Spec.Replicas!.Value).Select(i => $"{set.Metadata.Name}-{i}"), ways.Select(way => way.Pod));

        var gateways = ways.Select(way => $"{way.Pod}.quicksilver.internal:{way.Port}").ToList();
        Assert.Equal(gateways, ways.Select(way => ValueOf(set, "Quicksilver__AdvertisedGateway").Replace("$(POD_NAME)", way.Pod, StringComparison.Ordinal)));
        var region = Assert.Single((await LoadAsync("infra/kubernetes/azure/eu")).OfType<V1StatefulSet>());
        Assert.Equal(gateways, ValueOf(region, "Quicksilver__Upstreams").Split(','));
    }

    [Fact]
    public async Task Edges_are_in_the_region_of_the_owners_and_have_a_smaller_volume_that_holds_their_cache()
    {
        var owners = Assert.Single((await LoadAsync("infra/kubernetes/sharded/owners")).OfType<V1StatefulSet>());
        var edges = Assert.Single((await LoadAsync("infra/kubernetes/sharded/edges")).OfType<V1StatefulSet>());
        static long Volume(V1StatefulSet set) => set.Spec.VolumeClaimTemplates[0].Spec.Resources.Requests["storage"].ToInt64();
        Assert.Equal(ValueOf(owners, "Quicksilver__Region"), ValueOf(edges, "Quicksilver__Region"));
        Assert.NotEqual(owners.Spec.Selector.MatchLabels, edges.Spec.Selector.MatchLabels);
        Assert.InRange(Volume(edges), 2 * long.Parse(ValueOf(edges, "Quicksilver__Cache__MaxBytes"), System.Globalization.CultureInfo.InvariantCulture), Volume(owners) / 2);
    }

    [Theory]
    [InlineData("backup", "--full-every --keep --follow-restore")]
    [InlineData("restore", "")]
    public async Task Job_has_a_deadline_the_identity_that_Azure_trusts_and_a_valid_command(string directory, string options)
    {
        var objects = await LoadAsync($"infra/kubernetes/{directory}");
        var job = objects.OfType<V1CronJob>().Select(cron => cron.Spec.JobTemplate.Spec).Concat(objects.OfType<V1Job>().Select(once => once.Spec)).Single();
        var account = Assert.Single(objects.OfType<V1ServiceAccount>()).Metadata;
        Assert.NotNull(job.ActiveDeadlineSeconds);
        Assert.Equal((account.Name, "true"), (job.Template.Spec.ServiceAccountName, job.Template.Metadata.Labels["azure.workload.identity/use"]));
        var bicep = await File.ReadAllTextAsync(Repository.PathOf("infra", "azure", "modules", "backup.bicep"), TestContext.Current.CancellationToken);
        Assert.Contains($"'system:serviceaccount:{account.NamespaceProperty}:{account.Name}'", bicep, StringComparison.Ordinal);

        string[] args = [.. job.Template.Spec.Containers[0].Command.Skip(1)];
        Assert.Empty(Cli.QsCommand.Parse(Cli.QsCommand.Build(Stream.Null, TextWriter.Null), args).Errors);
        Assert.Equal(options, string.Join(' ', args.Where(word => word.StartsWith("--", StringComparison.Ordinal))));
    }

    private static string ValueOf(V1StatefulSet set, string variable) => set.Spec.Template.Spec.Containers[0].Env.Single(other => other.Name == variable).Value;

    /// <summary>What would be applied. A field that the API does not know is an error.</summary>
    private static async Task<List<object>> LoadAsync(string directory) => KubernetesYaml.LoadAllFromString(await BuildAsync(directory), OtherKinds, strict: true);

    private static async Task<string> BuildAsync(string directory)
    {
        await using var kubectl = ChildProcess.StartFile("kubectl", ["kustomize", Repository.PathOf(directory)]);
        var code = await kubectl.WaitAsync(TestContext.Current.CancellationToken);
        Assert.SkipWhen(
            code != 0 && !await HasKubectlAsync(),
            "This needs kubectl 1.27 or later, which Debian 12 does not have (the package kubernetes-client of conda-forge does).");
        Assert.Equal((0, ""), (code, kubectl.Errors.Trim()));
        return kubectl.Output;
    }

    /// <summary>Version 5 of Kustomize came with kubectl 1.27.</summary>
    private static async Task<bool> HasKubectlAsync()
    {
        await using var kubectl = ChildProcess.StartFile("kubectl", ["version", "--client"]);
        await kubectl.WaitAsync(TestContext.Current.CancellationToken);
        return System.Text.RegularExpressions.Regex.IsMatch(kubectl.Output, "Kustomize Version: v[5-9]");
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
