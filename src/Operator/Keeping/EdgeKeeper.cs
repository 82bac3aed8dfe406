using System.Globalization;

namespace Quicksilver.Operator;

/// <summary>Keeps the nodes of a region that is being sharded, whatever <c>edges</c> says, until its owners have the values.</summary>
internal sealed class EdgeKeeper(KubernetesApi api, OperatorState state)
{
    /// <summary>Returns a line for the status, or null.</summary>
    /// <param name="owners">Null if the region has none.</param>
    public async Task<string?> KeepAsync(NodeSet edges, NodeSet? owners, ClusterView view, CancellationToken cancellation)
    {
        var (name, present) = (edges.Spec.Name, edges.Replicas.ToString(CultureInfo.InvariantCulture));
        var (servingKey, wantedKey) = ($"serving.{name}", $"edges.{name}");
        if (owners is not { Spec.Size: > 0 })
        {
            await state.WriteAsync([(servingKey, present), (wantedKey, null)], cancellation);
        }
        else if (view.Regions.GetValueOrDefault(edges.Spec.Region) is { Owners.Count: > 0, NextOwners: null, HasAllCopies: true })
        {
            if (Number(wantedKey) is { } wanted && Number(servingKey) == edges.Replicas)
            {
                await api.ScaleAsync(name, wanted, cancellation);
            }

            await state.WriteAsync([(servingKey, null), (wantedKey, null)], cancellation);
        }
        else if (Number(servingKey) is { } serving && edges.Replicas < serving)
        {
            await state.WriteAsync([(wantedKey, present)], cancellation);
            await api.ScaleAsync(name, serving, cancellation);
        }

        return state[wantedKey] is null ? null : $"{name} keeps {state[servingKey]} pods until the owners have the values";
    }

    private int? Number(string key) => int.TryParse(state[key], CultureInfo.InvariantCulture, out var number) ? number : null;
}
