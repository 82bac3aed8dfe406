using k8s.Models;

namespace Quicksilver.Operator;

/// <summary>Enlarges the volumes of nodes, and notices nodes that would start beside the volumes with their data.</summary>
internal sealed class VolumeKeeper(KubernetesApi api)
{
    private const string Storage = "storage";

    /// <summary>
    /// Throws <see cref="OperatorException"/> if a StatefulSet that has never run takes the place of one with another name. Its pods then
    /// get no certificates, and do not start.
    /// </summary>
    public async Task RefuseRenamedAsync(IReadOnlyList<NodeSet> sets, CancellationToken cancellation)
    {
        foreach (var set in sets.Where(set => !set.Pods.Any(pod => pod.IsRunning)))
        {
            // The oldest, because the claims of a refused name remain after it was taken back.
            var oldest = (await api.ListClaimsAsync(set.Labels, cancellation)).Where(IsBound).MinBy(claim => claim.CreationTimestamp());
            if (oldest is not null && OrdinalOf(oldest, set.Spec) is null
                && await api.FindSecretAsync(set.Spec.CertificatesSecret, cancellation) is null)
            {
                throw new OperatorException($"{set.Spec.Name} would start empty, because the data is in the volume claim {oldest.Name()}. "
                    + "Set namePrefix and hub.name as they were. To start without that data, delete the old claims.");
            }
        }
    }

    /// <summary>Returns a line for each volume that is still too small.</summary>
    public async Task<List<string>> EnlargeAsync(NodeSet set, CancellationToken cancellation)
    {
        if (set.Spec.GrowTo is not { } size)
        {
            return [];
        }

        var (wanted, lines) = (new ResourceQuantity(size).ToDecimal(), new List<string>());
        for (var ordinal = 0; ordinal < Math.Max(set.Replicas, set.Spec.Size); ordinal++)
        {
            if (await api.FindClaimAsync(set.Spec.ClaimAt(ordinal), cancellation) is not { } claim || !IsBound(claim))
            {
                continue;
            }

            if (claim.Spec.Resources.Requests[Storage].ToDecimal() < wanted)
            {
                await api.EnlargeAsync(claim.Name(), size, cancellation);
            }

            if (claim.Status.Capacity[Storage] is var capacity && capacity.ToDecimal() < wanted)
            {
                var condition = claim.Status.Conditions?.LastOrDefault(one => one.Status == "True");
                var why = condition?.Message ?? condition?.Type ?? $"see 'kubectl describe pvc {claim.Name()}'";
                lines.Add($"{claim.Name()} has {capacity} of the {size} that growTo asks for: {why}");
            }
        }

        return lines;
    }

    private static bool IsBound(V1PersistentVolumeClaim claim) => claim.Status?.Phase == "Bound";

    private static int? OrdinalOf(V1PersistentVolumeClaim claim, SetSpec set) => set.OrdinalOf(claim.Name().Split('-', 2)[^1]);
}
