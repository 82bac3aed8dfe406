using k8s.Models;

namespace Quicksilver.Operator;

/// <summary>Removes what Kubernetes and Helm leave behind, and what would cost money or block the next upgrade.</summary>
internal sealed class Leftovers(Spec spec, KubernetesApi api)
{
    public async Task RemoveAsync(IReadOnlyList<NodeSet> sets, CancellationToken cancellation)
    {
        // A Deployment with the strategy Recreate would wait for the pod on a lost machine.
        var operators = await api.ListPodsOfDeploymentAsync(spec.Name, cancellation);
        foreach (var pod in operators.Where(pod => pod.DeletionTimestamp() is not null && pod.Name() != Environment.MachineName))
        {
            await api.ForgetPodAsync(pod.Name(), cancellation);
        }

        foreach (var set in sets.Where(set => set.IsCurrent))
        {
            if (set.Spec.Role == SetRole.Hub)
            {
                await RemoveServicesAsync(set, cancellation);
            }
            else if (set is { Spec.Role: SetRole.Replicas, ScaleEntry: { } entry })
            {
                // Helm 4 refuses to change a field that another program has set.
                await api.DisownScaleAsync(set.Spec.Name, entry, cancellation);
            }
        }
    }

    /// <summary>Helm keeps the Services of a spread hub, because a member needs its address until it has lost its vote.</summary>
    private async Task RemoveServicesAsync(NodeSet hub, CancellationToken cancellation)
    {
        foreach (var service in await api.ListServicesAsync(hub.Labels, cancellation))
        {
            var (name, ordinal) = (service.Name(), hub.Spec.OrdinalOf(service.Name()));
            if (ordinal >= Math.Max(hub.Replicas, hub.Spec.Size) && !hub.Pods.Any(pod => pod.Name == name))
            {
                await api.DeleteServiceAsync(name, cancellation);
            }
            else if (ordinal is not null && service.OwnerReferences()?.Any(owner => owner.Uid == hub.Uid) != true)
            {
                // So that an uninstallation deletes it.
                await api.SetOwnerOfServiceAsync(name, KubernetesApi.ReferTo(hub), cancellation);
            }
        }
    }
}
