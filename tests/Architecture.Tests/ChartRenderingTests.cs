using System.Text.RegularExpressions;
using k8s;
using k8s.Models;
using Quicksilver.Operator;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>
/// Goal: the chart makes what Kubernetes, the nodes and the operator accept, and refuses wrong values with the reason. Method: Helm renders
/// it; the result is read with the strict models of the API and of the operator.
/// </summary>
[Trait(Tier.Name, Tier.Integration)]
public sealed class ChartRenderingTests
{
    private const string Everything = "regions.ap.owners=3,regions.ap.edges=2,regions.ap.edge.storage=4Gi,dashboard.enabled=true,"
        + "backup.enabled=true,backup.url=s3://b/p,restore.name=first,restore.at=5,hub.external.domain=example.com,tls.applications={shop},"
        + "workloadIdentity=true,dashboard.clientSecret=company,tls.hubSigns=true,dashboard.options={--write-guards,--write-access}";

    /// <summary>A release that has only the credentials of its region.</summary>
    private const string Joined = "hub.enabled=false,tls.credentialsSecret=us,regions.local.enabled=false,regions.us.upstreams={h:30000}";

    private const string OtherKinds = "podMonitor.enabled=true,prometheusRule.enabled=true,tls.certManager.issuerRef.name=company";

    /// <summary>The second release of a spread hub.</summary>
    private const string Spread = "hub.spread.a-hub-0=10.1.0.1,hub.spread.a-hub-eu-0=10.2.0.1,hub.spread.a-hub-us-0=fd00::3,hub.members=1,"
        + "hub.name=hub-eu,tls.authoritySecret=copy,regions.local.enabled=false,regions.eu.replicas=1";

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
        Assert.All(sets, set => Assert.Equal("OnDelete", set.Spec.UpdateStrategy.Type));
        var dashboard = spec.Tls.Applications.Single(one => one.Name == "dashboard");
        Assert.Equal(dashboard.Rights, dashboard.Grants().Select(grant => grant.Line));
        Assert.Equal(["--at", "5"], spec.Restore!.Options);

        var settings = Document.TablesWith("key", "default").SelectMany(table => table.Rows).Select(row => $"Quicksilver:{row[0].Trim('`')}");
        var variables = sets.SelectMany(set => set.Spec.Template.Spec.Containers[0].Env).Select(one => one.Name.Replace("__", ":", StringComparison.Ordinal));
        Assert.Empty(variables.Where(name => name.StartsWith("Quicksilver:", StringComparison.Ordinal)).Except(settings));

        var token = $"e30.{System.Buffers.Text.Base64Url.EncodeToString("""{"iss":"https://k8s"}"""u8)}.x";
        var issuer = IssuerPlanner.Next(spec.Issuer, spec.IssuerRegions, null, () => token, new HashSet<string>())!.Line;
        Assert.StartsWith("access issuer add k8s-hub https://k8s --audience quicksilver --regions hub,ap,local ", issuer);
        Assert.Empty(Cli.QsCommand.Parse(Cli.QsCommand.Build(Stream.Null, TextWriter.Null), issuer.Split(' ')).Errors);
        Assert.Contains("Quicksilver:Discovery:TokenFile", variables);

        var backup = objects.OfType<V1CronJob>().Single().Spec.JobTemplate.Spec.Template.Spec;
        Assert.Empty(Cli.QsCommand.Parse(Cli.QsCommand.Build(Stream.Null, TextWriter.Null), [.. backup.Containers[0].Command.Skip(1)]).Errors);

        var mounted = sets.Select(set => set.Spec.Template.Spec).Append(backup).Concat(objects.OfType<V1Pod>().Select(pod => pod.Spec))
            .SelectMany(pod => pod.Volumes).Select(volume => volume.Secret?.SecretName).OfType<string>().ToHashSet();
        var made = spec.Tls.Applications.Select(one => one.Secret).Concat(spec.Sets.Select(set => $"{set.Name}-certificates")).ToHashSet();
        made.Add(spec.Backup!.Secret);
        Assert.Subset(made, mounted);
        Assert.Subset(objects.OfType<V1Role>().Single().Rules.SelectMany(rule => rule.ResourceNames ?? []).ToHashSet(), made);
    }

    [Fact]
    public async Task The_job_that_verifies_the_backup_has_no_access_to_the_nodes_and_cannot_write_the_volume()
    {
        var objects = await RenderAsync("backup.enabled=true,backup.url=/backup/a,backup.volumeClaim=c,backup.verifySchedule=47 3 * * *");
        var job = objects.OfType<V1CronJob>().Single(one => one.Name() == "a-backup-verify").Spec;
        var pod = job.JobTemplate.Spec.Template.Spec;
        Assert.Equal("47 3 * * *", job.Schedule);
        Assert.Equal(["/qs/qs", "backup", "verify", "$(BACKUP)"], pod.Containers[0].Command);
        Assert.Equal("/backup/a", Assert.Single(pod.Containers[0].Env).Value);
        Assert.DoesNotContain(pod.Volumes, volume => volume.Secret is not null);
        Assert.True(pod.Containers[0].VolumeMounts.Single(mount => mount.Name == "backup").ReadOnlyProperty);
    }

    [Fact]
    public async Task A_joined_release_names_no_authority_and_its_operator_may_write_each_mounted_secret()
    {
        var objects = await RenderAsync($"{Joined},backup.enabled=true,backup.url=s3://b");
        var secrets = objects.OfType<V1Role>().Single().Rules.Single(rule => rule.Resources is ["secrets"]).ResourceNames;
        Assert.Equal(["us", "a-operator-certificate", "a-us-certificates", "a-backup-certificate"], secrets);
        Assert.Contains("a-operator-certificate", objects.OfType<V1Pod>().Single().Spec.Volumes.Select(volume => volume.Secret?.SecretName));
        Assert.Equal("us", SpecOf(objects).Tls.CredentialsSecret);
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

    [Fact]
    public async Task A_release_of_a_spread_hub_knows_all_members_and_is_the_issuer_of_its_region_alone()
    {
        var objects = await RenderAsync($"{Spread},workloadIdentity=true");
        var pods = objects.OfType<V1StatefulSet>().ToDictionary(set => set.Name(), set => set.Spec.Template.Spec);
        string? Setting(string set, string key) => pods[set].Containers[0].Env.SingleOrDefault(one => one.Name == key)?.Value;
        Assert.Equal(
            "a-hub-0=a-hub-0.a-hub:32000,a-hub-eu-0=a-hub-eu-0.a-hub-eu:32000,a-hub-us-0=a-hub-us-0.a-hub-us:32000",
            Setting("a-hub-eu", "Quicksilver__Hub__Members"));
        Assert.Equal("a-hub-eu-0.a-hub-eu:30000,10.1.0.1:30000,[fd00::3]:30000", Setting("a-eu", "Quicksilver__Upstreams"));
        Assert.Equal("10.2.0.1", objects.OfType<V1Service>().Single(service => service.Name() == "a-hub-eu-0").Spec.LoadBalancerIP);
        var open = objects.OfType<V1NetworkPolicy>().Single().Spec.Ingress.SelectMany(rule => rule.Ports ?? []);
        Assert.Equal(["30000", "8080", "32000"], open.Select(port => port.Port.Value));

        Assert.Equal(("k8s-eu", "eu"), (SpecOf(objects).Issuer, Assert.Single(SpecOf(objects).IssuerRegions)));
        Assert.Null(Setting("a-hub-eu", "Quicksilver__Discovery__TokenFile"));
    }

    [Fact]
    public async Task Helm_warns_if_one_release_has_the_majority()
    {
        Task<(int Code, string Text)> NotesAsync(string values) =>
            HelmAsync("install", "a", Chart, "--dry-run=client", "--set", $"image.repository=r,{values}");
        Assert.DoesNotContain("majority", (await NotesAsync(Spread)).Text, StringComparison.Ordinal);
        var (_, text) = await NotesAsync($"{Spread},hub.spread.a-hub-1=10.1.0.2,hub.spread.a-hub-2=10.1.0.3");
        Assert.Contains("WARNING: a-hub has 3 of the 5 members", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("hub.members=3", false)]
    [InlineData("tls.limited=null", false)]
    [InlineData("tls.limited=false", false)]
    [InlineData("tls.hubSigns=true", true)]
    public async Task Only_a_hub_that_signs_gets_the_authority_and_opens_its_http_port(string values, bool signs)
    {
        var objects = await RenderAsync($"hub.external.domain=example.com,{values}");
        var variables = objects.OfType<V1StatefulSet>().Single(set => set.Name() == "a-hub").Spec.Template.Spec.Containers[0].Env;
        var ports = objects.OfType<V1Service>().Single(service => service.Name() == "a-hub-0").Spec.Ports;
        Assert.Equal(signs, SpecOf(objects).Tls.HubSigns);
        Assert.Equal(signs, variables.Any(variable => variable.Name == "Quicksilver__Security__Authority"));
        Assert.Equal(signs, ports.Any(port => port.Port == 8080));
    }

    [Theory]
    [InlineData("hub.members=3", true)]
    [InlineData("backup.enabled=false", true)]
    [InlineData("backup.enabled=true,backup.url=s3://bucket/a", false)]
    [InlineData(Joined, false)]
    public async Task Helm_warns_of_a_hub_without_backups(string values, bool warns)
    {
        var (code, text) = await HelmAsync("install", "a", Chart, "--dry-run=client", "--set", $"image.repository=r,{values}");
        Assert.True(code == 0, text);
        Assert.Equal(warns, text.Contains("WARNING: This release makes no backups", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Each_length_of_a_release_name_gives_valid_names_or_asks_for_a_prefix()
    {
        const int LongestOfHelm = 53, LongestWithoutPrefix = 32, LongestSet = 46;
        for (var length = 1; length <= LongestOfHelm; length++)
        {
            var prefix = $"{new string('a', Math.Min(length, LongestWithoutPrefix))}-";
            var (hub, region) = ("hub-".PadRight(LongestSet - prefix.Length, 'h'), new string('r', LongestSet - prefix.Length));
            var values = $"image.repository=r,{Everything},{OtherKinds},backup.verifySchedule=0 3 * * *";
            string[] command = ["template", new('a', length), Chart, "--set", values];
            if (length > LongestWithoutPrefix)
            {
                Assert.Contains("Set namePrefix", (await HelmAsync(command)).Text, StringComparison.Ordinal);
                command = [.. command, "--set", $"namePrefix={prefix}"];
            }

            var (code, text) = await HelmAsync([.. command, "--set", $"hub.name={hub},regions.{region}.owners=2"]);
            Assert.True(code == 0, text);
            var objects = Regex.Matches(text, @"^kind: (\w+)\nmetadata:\n  name: (.+)", RegexOptions.Multiline)
                .Select(match => (Kind: match.Groups[1].Value, Name: match.Groups[2].Value.Trim('"'))).ToList();
            Assert.Equal(Regex.Count(text, "^kind: ", RegexOptions.Multiline), objects.Distinct().Count());
            Assert.Contains(("CronJob", $"{prefix}backup-verify"), objects);

            // Kubernetes appends 11 characters to the names of these two kinds, and uses the result as a label.
            Assert.All(objects, one => Assert.InRange(one.Name.Length, 1, one.Kind is "CronJob" or "StatefulSet" ? 52 : 63));
        }
    }

    [Fact]
    public async Task All_pods_and_ports_suit_a_service_mesh_and_OpenShift()
    {
        var objects = await RenderAsync($"{Everything},podLabels.mesh=off,podAnnotations.note=text,openShift=true");
        var pods = objects.Select(one => one switch
        {
            V1StatefulSet set => set.Spec.Template,
            V1Deployment deployment => deployment.Spec.Template,
            V1CronJob job => job.Spec.JobTemplate.Spec.Template,
            V1Pod pod => new V1PodTemplateSpec { Metadata = pod.Metadata, Spec = pod.Spec },
            _ => null,
        }).OfType<V1PodTemplateSpec>().ToList();
        Assert.Equal(8, pods.Count);
        Assert.All(pods, pod => Assert.Equal(("off", "text"), (pod.Metadata.Labels["mesh"], pod.Metadata.Annotations["note"])));
        Assert.All(pods, pod => Assert.True(pod.Spec.SecurityContext is { RunAsUser: null, FsGroup: null, RunAsNonRoot: true }));
        Assert.All(objects.OfType<V1Service>().SelectMany(service => service.Spec.Ports), port => Assert.NotNull(port.AppProtocol));
    }

    [Fact]
    public async Task Values_of_the_move_keep_the_names_of_the_nodes_and_no_service_or_budget_selects_the_operator()
    {
        using var folder = new TempDirectory();
        var values = Document.Read("docs/upgrade.md").Blocks().Single(block => block is { Heading: "Move to the chart", Language: "yaml" });
        File.WriteAllLines(folder.Sub("values.yaml"), values.Lines);

        var (code, text) = await HelmAsync("template", "quicksilver", Chart, "-f", folder.Sub("values.yaml"));

        Assert.True(code == 0, text);
        var objects = KubernetesYaml.LoadAllFromString(text, strict: true);
        Assert.Equal(["hub", "ap-owner", "ap", "eu"], SpecOf(objects).Sets.Select(set => set.Name));
        var labels = objects.OfType<V1Deployment>().Single(one => one.Name() == "operator").Spec.Template.Metadata.Labels;
        var selectors = objects.OfType<V1Service>().Select(service => service.Spec.Selector)
            .Concat(objects.OfType<V1PodDisruptionBudget>().Select(budget => budget.Spec.Selector.MatchLabels));
        Assert.All(selectors, selector => Assert.NotEmpty(selector.Except(labels)));
    }

    [Theory]
    [InlineData($"{Spread},hub.spread.a-hub-ap-0=10.4.0.1", "needs 3 or 5")]
    [InlineData($"{Spread},hub.spread.a-hub-0=null", "each name once")]
    [InlineData($"{Spread},hub.spread.a-hub-0=10.2.0.1", "an address of its own")]
    [InlineData($"{Spread},hub.spread.a-hub-0=hub.example.com", "fixed IP address")]
    [InlineData($"{Spread},hub.spread.a-hub-0=10.1.0.1:32000", "without a port")]
    [InlineData($"{Spread},hub.spread.a-hub-0=127.0.0.1", "no other pod can reach")]
    [InlineData($"{Spread},hub.spread.a-hub-0=null,hub.spread.a-hub-1=10.1.0.1", "numbered from 0")]
    [InlineData($"{Spread},hub.members=3", "lacks a-hub-eu-1, a member of this release")]
    [InlineData($"{Spread},hub.spread.a-hub-0=null,hub.spread.a-hub-eu-1=10.2.0.2", "raise hub.members")]
    [InlineData($"{Spread},tls.authoritySecret=", "All members need one authority")]
    [InlineData($"{Spread},regions.local.enabled=true", "a name of its own")]
    [InlineData($"{Spread},restore.name=x,restore.url=s3://b,restore.copy=true", "Empty hub.spread for a copy")]
    [InlineData("image.repository=r:1", "Put that into image.tag")]
    [InlineData("nodes.resources.requests.memory=4Gi", "request 4Gi of memory, but have a limit of 1Gi")]
    [InlineData($"{Spread},hub.enabled=false,backup.enabled=true,backup.url=s3://b,regions.eu.settings.Keyspaces=a", "nor partial")]
    [InlineData($"{Joined},hub.enabled=true", "needs the authority")]
    [InlineData($"{Joined},regions.local.enabled=true", "is for one region")]
    [InlineData($"{Joined},dashboard.enabled=true", "in the hub's release")]
    [InlineData("tls.limited=true", "set tls.hubSigns=true")]
    [InlineData("hub.growTo=1Gi", "Volumes cannot shrink")]
    [InlineData("tls.alsoTrust=ca.pem", "use --set-file")]
    [InlineData("image.repository=", "Set image.repository")]
    [InlineData("image.repository=", "from the Dockerfile")]
    [InlineData("podMonitor.azure=true,prometheusRule.enabled=true", "deploy infra/azure/alerts.bicep")]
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

    internal static async Task<(int Code, string Text)> HelmAsync(params string[] args)
    {
        var program = Needs.Find("helm") ?? throw Needs.Skip("helm (the package kubernetes-helm of conda-forge)");
        await using var helm = ChildProcess.StartFile(program, args);
        var code = await helm.WaitAsync(TestContext.Current.CancellationToken);
        return (code, code == 0 ? helm.Output : helm.Output + helm.Errors);
    }
}
