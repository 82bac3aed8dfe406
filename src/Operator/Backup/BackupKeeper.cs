using System.Net;
using k8s.Models;

namespace Quicksilver.Operator;

/// <param name="Principal">No other release of the cluster has this name.</param>
/// <param name="Secret">That the pod of the backup job mounts.</param>
/// <param name="Set">The StatefulSet whose nodes the job reads.</param>
internal sealed record BackupSpec(string Principal, string Secret, string Set);

/// <summary>Keeps the Secret of the backup job as <see cref="BackupAccess"/> wants it.</summary>
/// <param name="release">The Secret is deleted with the Deployment of its operator.</param>
/// <param name="certificate">Path of the operator's own.</param>
internal sealed class BackupKeeper(
    BackupSpec spec, Spec release, KubernetesApi api, string certificate, Action<string> log, TimeProvider time) : IAsyncDisposable
{
    private readonly BackupAccess _access =
        new(spec.Principal, release.Sets.First(set => set.Name == spec.Set).Region, certificate, time, release.Upstreams);

    /// <summary>What the last round has found, and does not keep a job from succeeding.</summary>
    public IReadOnlyList<string> Warnings { get; private set; } = [];

    /// <summary>Returns lines for the status; none if the nodes would accept a job.</summary>
    public async Task<IReadOnlyList<string>> KeepAsync(
        IReadOnlyList<NodeSet> sets, CertificateKeeper certificates, CancellationToken cancellation)
    {
        using var authority = certificates.OpenAuthority();
        if (authority is null)
        {
            return ["the backup job waits for the authority"];
        }

        // Also pods that are not ready: after the loss of the hub, they have the last writes.
        var nodes =
            from pod in sets.Where(set => set.Spec.Name == spec.Set).SelectMany(set => set.Pods)
            where pod.Address is not null
            let address = IPAddress.Parse(pod.Address!)
            select new BackupNode(pod.Name, new(address, NodePorts.Gateway), new(address, NodePorts.Http));
        var secret = await api.FindSecretAsync(spec.Secret, cancellation);
        var before = new BackupSecret(secret?.Data ?? new Dictionary<string, byte[]>());
        var next = await _access.NextAsync(before, [.. nodes], authority, certificates.Life, cancellation);
        if (!next.Secret.IsSameAs(before))
        {
            var metadata = secret?.Metadata
                ?? new() { Name = spec.Secret, OwnerReferences = [await api.ReferToDeploymentAsync(release.Name, cancellation)] };
            await api.SaveAsync(new V1Secret { Metadata = metadata, Data = next.Secret.Files }, cancellation);
            log($"wrote the {(next.Secret.HasCertificate ? "certificate" : "credentials")} of the backup job in the Secret {spec.Secret}");
        }

        Warnings = next.Warning is { } warning ? [warning] : [];
        return next.Wait is { } wait ? [$"the backup job waits for {wait}"] : [];
    }

    public ValueTask DisposeAsync() => _access.DisposeAsync();
}
