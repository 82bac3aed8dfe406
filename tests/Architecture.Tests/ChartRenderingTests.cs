using k8s;
using k8s.Models;
using Quicksilver.Operator;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>
/// Goal: the chart makes what Kubernetes, the nodes and the operator accept, and refuses wrong values with the reason. Method: Helm renders
/// it; the result is read with the strict models of the API and of the operator.
/// </summary>
public sealed class ChartRenderingTests
{
    private const string Everything = "regions.ap.owners=3,regions.ap.edges=2,regions.ap.edge.storage=4Gi,dashboard.enabled=true,"
        + "backup.enabled=true,backup.url=s3://b/p,restore.name=first,restore.at=5,hub.external.domain=example.com,tls.applications={shop},"
        + "workloadIdentity=true,dashboard.clientSecret=company";

    private const string OtherKinds = "podMonitor.enabled=true,prometheusRule.enabled=true,tls.certManager.issuerRef.name=company";

    private static readonly string Chart = Repository.PathOf("infra", "chart");

    [Fact]
    public async Task Helm_lint_finds_nothing() =>
        Assert.Equal(0, (await HelmAsync("lint", "--strict", Chart, "--set", $"image.repository=r,{Everything},{OtherKinds}")).Code);

    [Fact]
    public async Task All_fields_and_settings_are_known_and_each_mounted_certificate_is_made()
    {
        var objects = await RenderAsync(Everything);
        var spec = SpecOf(objects);
        var sets = objects.OfType<V1StatefulSet>().ToList();
        Assert.Equal(["a-hub", "a-ap-owner", "a-ap", "a-local"], spec.Sets.Select(set => set.Name));
        Assert.Equal([null, null, 2, 2], spec.Sets.Select(wanted => sets.Single(set => set.Name() == wanted.Name).Spec.Replicas));
        Assert.All(sets, set => Assert.Equal(spec.Revision, set.GetAnnotation(Spec.RevisionAnnotation)));
        Assert.Equal(["--at", "5"], spec.Restore!.Options);

        var settings = Document.TablesWith("key", "default").SelectMany(table => table.Rows).Select(row => $"Quicksilver:{row[0].Trim('`')}");
        var variables = sets.SelectMany(set => set.Spec.Template.Spec.Containers[0].Env).Select(one => one.Name.Replace("__", ":", StringComparison.Ordinal));
        Assert.Empty(variables.Where(name => name.StartsWith("Quicksilver:", StringComparison.Ordinal)).Except(settings));

        var token = $"e30.{System.Buffers.Text.Base64Url.EncodeToString("""{"iss":"https://k8s"}"""u8)}.x";
        var issuer = IssuerPlanner.Next(spec, () => token, new HashSet<string>())!.Line;
        Assert.StartsWith("access issuer add k8s-hub https://k8s --audience quicksilver --regions hub,ap,local ", issuer);
        Assert.Empty(Cli.QsCommand.Parse(Cli.QsCommand.Build(Stream.Null, TextWriter.Null), issuer.Split(' ')).Errors);
        Assert.Contains("Quicksilver:Discovery:TokenFile", variables);

        var backup = objects.OfType<V1CronJob>().Single().Spec.JobTemplate.Spec.Template.Spec;
        Assert.Empty(Cli.QsCommand.Parse(Cli.QsCommand.Build(Stream.Null, TextWriter.Null), [.. backup.Containers[0].Command.Skip(1)]).Errors);

        var mounted = sets.Select(set => set.Spec.Template.Spec).Append(backup).Concat(objects.OfType<V1Pod>().Select(pod => pod.Spec))
            .SelectMany(pod => pod.Volumes).Select(volume => volume.Secret?.SecretName).OfType<string>().ToHashSet();
        var made = spec.Tls!.Applications.Select(one => one.Secret).Concat(spec.Sets.Select(set => $"{set.Name}-certificates")).ToHashSet();
        Assert.Subset(made, mounted);
        Assert.Subset(objects.OfType<V1Role>().Single().Rules.SelectMany(rule => rule.ResourceNames ?? []).ToHashSet(), made);
    }

    [Fact]
    public async Task Other_numbers_of_replicas_and_edges_change_no_pod()
    {
        async Task<IEnumerable<string>> PodsAsync(string values) => (await RenderAsync(values))
            .Select(one => (one as V1StatefulSet)?.Spec.Template ?? (one as V1Deployment)?.Spec.Template).OfType<V1PodTemplateSpec>().Select(KubernetesYaml.Serialize);
        Assert.Equal(await PodsAsync(Everything), await PodsAsync($"{Everything},regions.local.replicas=7,regions.ap.edges=0"));
    }

    [Fact]
    public async Task Empty_keys_keep_their_defaults_and_a_digest_and_a_log_level_arrive()
    {
        var empty = "regions.local nodes.podLabels nodes.affinity nodes.tolerations operator.tolerations tls.applications tls.hosts".Split(' ');
        var objects = await RenderAsync(
            $"{string.Join(',', empty.Select(key => $"{key}=null"))},image.tag=sha256:ab,hub.settings.Logging:LogLevel:Default=Debug");
        var sets = objects.OfType<V1StatefulSet>().ToDictionary(set => set.Name(), set => set.Spec.Template.Spec.Containers[0]);
        Assert.Equal("r@sha256:ab", sets["a-local"].Image);
        Assert.Contains(sets["a-hub"].Env, variable => variable is { Name: "Logging__LogLevel__Default", Value: "Debug" });
    }

    [Theory]
    [InlineData("image.repository=r:1", "Put that into image.tag")]
    [InlineData("nodes.resources.requests.memory=4Gi", "request 4Gi of memory, but have a limit of 1Gi")]
    [InlineData("hub.growTo=1Gi", "Volumes cannot shrink")]
    [InlineData("tls.alsoTrust=ca.pem", "use --set-file")]
    [InlineData("image.repository=", "Set image.repository")]
    [InlineData("hub.members=2", "must be one of 1, 3, 5")]
    [InlineData("hub.members=null", "missing property 'members'")]
    [InlineData("hub.member=3", "additional properties 'member' not allowed")]
    [InlineData("regions.EU.replicas=1", "lowercase letters")]
    [InlineData("regions.eu.owners=1", "2 copies need at least 2 owners")]
    [InlineData("regions.eu.edges=1", "need owners")]
    [InlineData("hub.enabled=false", "copy of the hub's authority")]
    [InlineData("restore.name=x", "needs restore.url or backup.url")]
    [InlineData("nodes.settings.NodeId=x", "sets NodeId itself")]
    public async Task Wrong_values_are_refused_with_the_reason(string values, string reason)
    {
        var (code, text) = await HelmAsync("template", "a", Chart, "--set", $"image.repository=r,{values}");
        Assert.NotEqual(0, code);
        Assert.Contains(reason, text, StringComparison.Ordinal);
    }

    /// <summary>A chart can read only its own files.</summary>
    [Fact]
    public void The_chart_has_a_copy_of_the_alerts() => Assert.True(
        File.ReadAllText(Repository.PathOf("infra", "prometheus", "quicksilver.rules.yml")) == File.ReadAllText(Path.Combine(Chart, "files", "rules.yml")),
        "Run: cp infra/prometheus/quicksilver.rules.yml infra/chart/files/rules.yml");

    private static Spec SpecOf(List<object> objects) => Spec.Parse(objects.OfType<V1Deployment>()
        .SelectMany(deployment => deployment.Spec.Template.Spec.Containers[0].Env).Single(variable => variable.Name == Spec.Variable).Value);

    private static async Task<List<object>> RenderAsync(string values)
    {
        var (code, text) = await HelmAsync("template", "a", Chart, "--set", $"image.repository=r,{values}");
        Assert.True(code == 0, text);
        return KubernetesYaml.LoadAllFromString(text, strict: true);
    }

    private static async Task<(int Code, string Text)> HelmAsync(params string[] args)
    {
        var program = Needs.Find("helm") ?? throw Needs.Skip("helm (the package kubernetes-helm of conda-forge)");
        await using var helm = ChildProcess.StartFile(program, args);
        var code = await helm.WaitAsync(TestContext.Current.CancellationToken);
        return (code, code == 0 ? helm.Output : helm.Output + helm.Errors);
    }
}
