using System.Text.Json.Nodes;
using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;
using Quicksilver.Testing.Kubernetes;
using static Quicksilver.Processes.Tests.Kubernetes.HelmRelease;

namespace Quicksilver.Processes.Tests.Kubernetes;

/// <summary>
/// Goal: <c>helm upgrade</c> alone brings an installation of an earlier release to this build, with its data and its backups.
/// Method: the chart and the image of that release's commit on real kubelets, under a checked load.
/// </summary>
[Collection(Alone.Name)]
public sealed class ChartUpgradeTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public Task The_last_release_is_upgraded_by_helm_alone() => UpgradeAsync(Releases.Names[^1]);

    private static async Task UpgradeAsync(string released)
    {
        using var source = new TempDirectory();
        var image = await PrepareReleaseAsync(released, source);
        await InClusterAsync(async cluster =>
        {
            await cluster.LoadImageAsync(image);
            var release = new HelmRelease(cluster, "store");
            await release.CreateBackupVolumeAsync();
            await release.InstallFromAsync(source.Sub(Chart), [.. BackupValues, $"image.tag={released}", "regions.local.replicas=1"]);
            await release.QsAsync("keyspace", "create", "flags");
            await release.QsAsync("put", "flags", "checkout", "on");
            await using var load = await release.StartLoadAsync("local");
            await load.ProgressAsync(SomeWrites);
            await release.BackUpAsync("released");

            var order = await release.OneAtATimeAsync(() => release.HelmAsync(
                "upgrade", "store", Chart, "--reset-then-reuse-values", $"--set=image.tag={KubeCluster.Tag}", "--wait", "--timeout=6m"));
            Assert.Equal("store-local-0", order[0]);
            Assert.Equal(["store-hub-0", "store-hub-1", "store-hub-2"], order.Skip(1).Order(StringComparer.Ordinal));
            var images = await release.PodsAsync(".spec.containers[0].image");
            Assert.All(images, pod => Assert.Equal($"{KubeCluster.ImageName}:{KubeCluster.Tag}", pod.Value));
            await release.BackUpAsync("old-level");

            // Helm has not changed the mode of a hub with data.
            Assert.Equal("all", await release.QsAsync("access", "certificates"));
            Assert.Contains("qs access certificates limited", (await release.TryQsAsync("hub", "upgrade")).Errors, StringComparison.Ordinal);
            foreach (var step in ChartCertificateTests.StepsOf("Limit the certificates", count: 2))
            {
                await ChartCertificateTests.RunAsync(cluster, step);
                await load.ProgressAsync(SomeWrites);
            }

            await release.QsAsync("hub", "upgrade");
            await release.WaitForOperatorAsync();
            await release.BackUpAsync("new-level");

            // A keyspace without a right answers like a missing one. A failure to connect would not name it.
            Assert.Contains("'flags'", await WriteAsBackupJobAsync(release), StringComparison.Ordinal);
            Assert.Equal("on", await release.QsAsync("get", "flags", "checkout"));
            await release.FinishAsync(load);
        });
    }

    /// <summary>Extracts the source of the release, builds its image unless buildah has it, and returns the image's name.</summary>
    private static async Task<string> PrepareReleaseAsync(string released, TempDirectory source)
    {
        if (KubeCluster.Missing is { } missing)
        {
            throw Needs.Skip(missing);
        }

        Releases.Extract(released, source.Path);
        var image = $"{KubeCluster.ImageName}:{released}";
        if ((await RunAsync("buildah", "inspect", "--type=image", image)).ExitCode != 0)
        {
            (await RunAsync("bash", source.Sub("infra/image/build.sh"), image)).OrThrow();
        }

        return image;
    }

    private static async Task<KubeResult> RunAsync(string program, params string[] args)
    {
        await using var process = ChildProcess.StartFile(program, args, HostPrograms.Runtime);
        var code = await process.WaitAsync(Stop, TimeSpan.FromMinutes(20));
        return new($"{program} {string.Join(' ', args)}", code, process.Output, process.Errors);
    }

    /// <summary>Runs a put in a pod that differs from that of the backup only by its command, and returns its log.</summary>
    private static async Task<string> WriteAsBackupJobAsync(HelmRelease release)
    {
        var template = await release.KubectlAsync("get", "cronjob/store-backup", "-o", "jsonpath={.spec.jobTemplate.spec.template}");
        var pod = JsonNode.Parse(template)!;
        pod["apiVersion"] = "v1";
        pod["kind"] = "Pod";
        pod["metadata"]!["name"] = "write";
        pod["spec"]!["containers"]![0]!["command"] = new JsonArray("qs", "put", "flags", "checkout", "off", "--timeout", "30");
        await release.ApplyAsync(pod.ToJsonString());
        await release.KubectlAsync("wait", "pod/write", "--for=jsonpath={.status.phase}=Failed", "--timeout=1m");

        // The key of a certificate gives all rights, even if the command does not use it.
        foreach (var secret in (await release.KubectlAsync("get", "pod/write", "-o", "jsonpath={..secretName} {..secret.name}"))
            .Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            var files = await release.KubectlAsync(
                "get", "secret", secret, "--ignore-not-found", "-o", "go-template={{range $file, $_ := .data}}{{$file}} {{end}}");
            Assert.DoesNotContain(".key", files, StringComparison.Ordinal);
        }

        return await release.KubectlAsync("logs", "pod/write");
    }
}
