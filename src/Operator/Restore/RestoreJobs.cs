using System.Security.Cryptography;
using System.Text;
using k8s;
using k8s.Models;

namespace Quicksilver.Operator;

/// <param name="Detail">Why its pod has failed or does not start; null if nothing is known.</param>
internal sealed record JobState(bool HasSucceeded, bool HasFailed, string? Detail)
{
    public static readonly JobState Starting = new(false, false, null);

    public string Describe(string doing) => Detail is null ? doing : $"{doing} ({Detail})";
}

/// <summary>Runs the steps of a restore as Jobs. Only their pods have the credentials of the backup.</summary>
internal sealed class RestoreJobs(Spec spec, KubernetesApi api, TimeProvider time)
{
    public const string Volume = "/data";

    /// <summary>Says which restore a Job is part of, and which volume, command and values it has.</summary>
    private const string WorkAnnotation = "quicksilver-orleans/work";

    /// <summary>A Job whose pod cannot start never fails by itself. It would run whenever somebody mends the cause, perhaps weeks later.</summary>
    private static readonly TimeSpan StartLimit = TimeSpan.FromMinutes(15);

    /// <summary>Starts the Job if it does not exist, and returns how it stands.</summary>
    /// <param name="claim">Is mounted at <see cref="Volume"/>; null for none.</param>
    public async Task<JobState> RunAsync(string step, string id, V1PersistentVolumeClaim? claim, string[] command, CancellationToken cancellation)
    {
        var values = SHA256.HashData(Encoding.UTF8.GetBytes($"{string.Join(' ', command)} {spec.RestorePod?.GetRawText()}"));
        var (name, work) = (NameOf(step), $"{id} {claim?.Uid()} {Convert.ToHexString(values)}");
        if (await api.FindJobAsync(name, cancellation) is not { } job)
        {
            var owner = await api.ReferToDeploymentAsync(spec.Name, cancellation);
            var annotations = new Dictionary<string, string> { [WorkAnnotation] = work };
            job = new()
            {
                Metadata = new() { Name = name, OwnerReferences = [owner], Annotations = annotations },
                Spec = new() { BackoffLimit = 1, Template = PodOf(claim, command) },
            };
            await api.CreateAsync(job, cancellation);
            return JobState.Starting;
        }

        if (job.GetAnnotation(WorkAnnotation) != work || job.DeletionTimestamp() is not null)
        {
            await api.DeleteJobAsync(name, cancellation);
            return JobState.Starting;
        }

        bool Is(string type) => job.Status?.Conditions?.Any(condition => condition.Type == type && condition.Status == "True") == true;
        var pods = await api.ListPodsAsync(job.Spec.Selector.MatchLabels, cancellation);
        var newest = pods.MaxBy(pod => pod.CreationTimestamp());
        var isStuck = !Is("Complete") && newest?.Status?.Phase is null or "Pending"
            && time.GetUtcNow().UtcDateTime - (newest?.CreationTimestamp() ?? job.CreationTimestamp()) > StartLimit;
        return new(Is("Complete"), Is("Failed") || isStuck, newest is null ? null : PodTrouble.Of(newest));
    }

    public Task DeleteAsync(string step, CancellationToken cancellation) => api.DeleteJobAsync(NameOf(step), cancellation);

    private string NameOf(string step) => $"{spec.Name}-{step}";

    private V1PodTemplateSpec PodOf(V1PersistentVolumeClaim? claim, string[] command)
    {
        var json = spec.RestorePod?.GetRawText() ?? throw new OperatorException("The spec has no pod for a restore.");
        var template = KubernetesJson.Deserialize<V1PodTemplateSpec>(json);
        var container = template.Spec.Containers[0];
        container.Command = command;
        if (claim is not null)
        {
            container.VolumeMounts.Add(new() { Name = "data", MountPath = Volume });
            template.Spec.Volumes.Add(new() { Name = "data", PersistentVolumeClaim = new() { ClaimName = claim.Name() } });
        }

        return template;
    }
}
