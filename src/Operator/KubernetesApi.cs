using System.Net;
using k8s;
using k8s.Autorest;
using k8s.Models;

namespace Quicksilver.Operator;

/// <summary>All calls that the operator makes to Kubernetes, in its namespace. The Role in the chart permits exactly these.</summary>
internal sealed class KubernetesApi(IKubernetes client, string space)
{
    public Task<V1StatefulSet?> FindSetAsync(string name, CancellationToken cancellation) =>
        OrNullAsync(client.AppsV1.ReadNamespacedStatefulSetAsync(name, space, cancellationToken: cancellation));

    public Task ScaleAsync(string set, int replicas, CancellationToken cancellation) => client.AppsV1.PatchNamespacedStatefulSetScaleAsync(
        new($$$"""{"spec":{"replicas":{{{replicas}}}}}""", V1Patch.PatchType.MergePatch), set, space, cancellationToken: cancellation);

    /// <summary>For objects that are to be deleted with a Deployment.</summary>
    public async Task<V1OwnerReference> ReferToDeploymentAsync(string name, CancellationToken cancellation)
    {
        var deployment = await client.AppsV1.ReadNamespacedDeploymentAsync(name, space, cancellationToken: cancellation);
        return new() { ApiVersion = "apps/v1", Kind = V1Deployment.KubeKind, Name = name, Uid = deployment.Uid() };
    }

    /// <summary>For objects that are to be deleted with a StatefulSet.</summary>
    public static V1OwnerReference ReferTo(NodeSet set) =>
        new() { ApiVersion = "apps/v1", Kind = V1StatefulSet.KubeKind, Name = set.Spec.Name, Uid = set.Uid };

    /// <summary>Removes an entry of the managed fields. Fails if that is no longer one of the scale.</summary>
    public Task DisownScaleAsync(string set, int entry, CancellationToken cancellation)
    {
        var path = $"/metadata/managedFields/{entry}";
        var patch = $$"""[{"op":"test","path":"{{path}}/subresource","value":"scale"},{"op":"remove","path":"{{path}}"}]""";
        return client.AppsV1.PatchNamespacedStatefulSetAsync(
            new(patch, V1Patch.PatchType.JsonPatch), set, space, cancellationToken: cancellation);
    }

    public async Task<IList<V1Pod>> ListPodsAsync(IDictionary<string, string> labels, CancellationToken cancellation) =>
        (await client.CoreV1.ListNamespacedPodAsync(space, labelSelector: Select(labels), cancellationToken: cancellation)).Items;

    public async Task<IList<V1Pod>> ListPodsOfDeploymentAsync(string name, CancellationToken cancellation)
    {
        var deployment = await client.AppsV1.ReadNamespacedDeploymentAsync(name, space, cancellationToken: cancellation);
        return await ListPodsAsync(deployment.Spec.Selector.MatchLabels, cancellation);
    }

    /// <param name="value">Null removes the label.</param>
    public Task LabelAsync(Pod pod, string label, string? value, CancellationToken cancellation) => client.CoreV1.PatchNamespacedPodAsync(
        Merge(new { metadata = new { labels = new Dictionary<string, string?> { [label] = value } } }), pod.Name, space,
        cancellationToken: cancellation);

    /// <summary>Deletes a pod without waiting for its machine. That also ends its token.</summary>
    public Task ForgetPodAsync(string name, CancellationToken cancellation) =>
        OrNullAsync(client.CoreV1.DeleteNamespacedPodAsync(name, space, gracePeriodSeconds: 0, cancellationToken: cancellation));

    public async Task<IList<V1Service>> ListServicesAsync(IDictionary<string, string> labels, CancellationToken cancellation) =>
        (await client.CoreV1.ListNamespacedServiceAsync(space, labelSelector: Select(labels), cancellationToken: cancellation)).Items;

    public Task SetOwnerOfServiceAsync(string name, V1OwnerReference owner, CancellationToken cancellation) =>
        client.CoreV1.PatchNamespacedServiceAsync(
            Merge(new { metadata = new V1ObjectMeta { OwnerReferences = [owner] } }), name, space, cancellationToken: cancellation);

    public Task DeleteServiceAsync(string name, CancellationToken cancellation) =>
        OrNullAsync(client.CoreV1.DeleteNamespacedServiceAsync(name, space, cancellationToken: cancellation));

    /// <summary>
    /// A ready pod is evicted: the API server checks the disruption budget atomically, so a drain cannot take a second one at the
    /// same time. The UID protects a pod that has replaced this one meanwhile.
    /// </summary>
    public Task RemoveAsync(Pod pod, CancellationToken cancellation)
    {
        var options = new V1DeleteOptions { Preconditions = new() { Uid = pod.Uid } };
        if (!pod.IsReady)
        {
            return client.CoreV1.DeleteNamespacedPodAsync(pod.Name, space, options, cancellationToken: cancellation);
        }

        var eviction = new V1Eviction { ApiVersion = "policy/v1", Kind = "Eviction", Metadata = new() { Name = pod.Name }, DeleteOptions = options };
        return client.CoreV1.CreateNamespacedPodEvictionAsync(eviction, pod.Name, space, cancellationToken: cancellation);
    }

    public Task<V1Secret?> FindSecretAsync(string name, CancellationToken cancellation) =>
        OrNullAsync(client.CoreV1.ReadNamespacedSecretAsync(name, space, cancellationToken: cancellation));

    /// <summary>Fails if the Secret was made or changed since it was read.</summary>
    public Task<V1Secret> SaveAsync(V1Secret secret, CancellationToken cancellation) => secret.ResourceVersion() is null
        ? client.CoreV1.CreateNamespacedSecretAsync(secret, space, cancellationToken: cancellation)
        : client.CoreV1.ReplaceNamespacedSecretAsync(secret, secret.Name(), space, cancellationToken: cancellation);

    public Task<V1ConfigMap?> FindConfigMapAsync(string name, CancellationToken cancellation) =>
        OrNullAsync(client.CoreV1.ReadNamespacedConfigMapAsync(name, space, cancellationToken: cancellation));

    /// <summary>Fails if the ConfigMap was made or changed since it was read.</summary>
    public Task<V1ConfigMap> SaveAsync(V1ConfigMap map, CancellationToken cancellation) => map.ResourceVersion() is null
        ? client.CoreV1.CreateNamespacedConfigMapAsync(map, space, cancellationToken: cancellation)
        : client.CoreV1.ReplaceNamespacedConfigMapAsync(map, map.Name(), space, cancellationToken: cancellation);

    public Task<V1PersistentVolumeClaim?> FindClaimAsync(string name, CancellationToken cancellation) =>
        OrNullAsync(client.CoreV1.ReadNamespacedPersistentVolumeClaimAsync(name, space, cancellationToken: cancellation));

    public Task<V1PersistentVolumeClaim> CreateAsync(V1PersistentVolumeClaim claim, CancellationToken cancellation) =>
        client.CoreV1.CreateNamespacedPersistentVolumeClaimAsync(claim, space, cancellationToken: cancellation);

    public async Task<IList<V1PersistentVolumeClaim>> ListClaimsAsync(IDictionary<string, string> labels, CancellationToken cancellation) =>
        (await client.CoreV1.ListNamespacedPersistentVolumeClaimAsync(
            space, labelSelector: Select(labels), cancellationToken: cancellation)).Items;

    public Task EnlargeAsync(string claim, string size, CancellationToken cancellation) =>
        client.CoreV1.PatchNamespacedPersistentVolumeClaimAsync(
            Merge(new { spec = new { resources = new { requests = new { storage = size } } } }), claim, space,
            cancellationToken: cancellation);

    public Task<V1Job?> FindJobAsync(string name, CancellationToken cancellation) =>
        OrNullAsync(client.BatchV1.ReadNamespacedJobAsync(name, space, cancellationToken: cancellation));

    public Task CreateAsync(V1Job job, CancellationToken cancellation) =>
        client.BatchV1.CreateNamespacedJobAsync(job, space, cancellationToken: cancellation);

    /// <summary>The Job exists until its pods are gone.</summary>
    public Task DeleteJobAsync(string name, CancellationToken cancellation) =>
        OrNullAsync(client.BatchV1.DeleteNamespacedJobAsync(name, space, propagationPolicy: "Foreground", cancellationToken: cancellation));

    /// <summary>The reason that the API server gave.</summary>
    public static string Explain(HttpOperationException e) =>
        e.Response?.Content is ['{', ..] json ? KubernetesJson.Deserialize<V1Status>(json).Message : e.Message;

    private static V1Patch Merge(object change) => new(change, V1Patch.PatchType.MergePatch);

    private static string Select(IDictionary<string, string> labels) => string.Join(',', labels.Select(one => $"{one.Key}={one.Value}"));

    private static async Task<T?> OrNullAsync<T>(Task<T> call)
        where T : class
    {
        try
        {
            return await call;
        }
        catch (HttpOperationException e) when (e.Response?.StatusCode == HttpStatusCode.NotFound)
        {
            return null;
        }
    }
}
