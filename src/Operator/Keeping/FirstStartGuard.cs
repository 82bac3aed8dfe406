namespace Quicksilver.Operator;

/// <summary>Keeps the members of a release from starting for the first time as a rival of a hub that exists elsewhere.</summary>
internal sealed class FirstStartGuard(Spec spec, KubernetesApi api, OperatorState state)
{
    private const string HubKey = "hub";
    private const string Elsewhere = "elsewhere";

    /// <summary>True if this release has had only regions so far.</summary>
    public bool IsHubElsewhere => state[HubKey] == Elsewhere;

    /// <summary>Throws <see cref="OperatorException"/> if an empty hub would form beside regions with the data of another one.</summary>
    public async Task RefuseEmptyHubAsync(IReadOnlyList<NodeSet> sets, CancellationToken cancellation)
    {
        var hub = sets.FirstOrDefault(set => set.Spec.Role == SetRole.Hub);
        if (hub is null || await MayHaveRunAsync(hub, cancellation))
        {
            await state.WriteAsync([(HubKey, hub?.Spec.Name ?? state[HubKey] ?? Elsewhere)], cancellation);
        }
        else if (IsHubElsewhere && spec.Restore is null && !hub.Spec.IsSpread && sets.Any(set => set.HasReadyPod))
        {
            throw new OperatorException($"{hub.Spec.Name} would start empty, as another cluster than the regions of this release. "
                + "Set restore.name to take the hub over, hub.spread to join it, or hub.enabled to false.");
        }
    }

    /// <summary>A hub gets its certificates only after the restore with which it was installed.</summary>
    public async Task<bool> MayHaveRunAsync(NodeSet hub, CancellationToken cancellation) =>
        hub.HasReadyPod || await api.FindSecretAsync(hub.Spec.CertificatesSecret, cancellation) is not null;
}
