using k8s.Models;

namespace Quicksilver.Operator;

/// <summary>Reads the StatefulSets and their pods.</summary>
internal sealed class SetObserver(Spec spec, KubernetesApi api, TimeProvider time)
{
    /// <summary>When each pod was first seen ready. It is timed here, because the clocks of machines may differ.</summary>
    private Dictionary<(string Uid, DateTime? Transition), long> _readySince = [];

    /// <summary>Throws <see cref="OperatorException"/> if a StatefulSet does not exist.</summary>
    public async Task<List<NodeSet>> ReadAsync(CancellationToken cancellation)
    {
        var sets = new List<NodeSet>();
        var readySince = new Dictionary<(string, DateTime?), long>();
        foreach (var wanted in spec.Sets)
        {
            var set = await api.FindSetAsync(wanted.Name, cancellation)
                ?? throw new OperatorException($"waiting for the StatefulSet {wanted.Name}, which does not exist");
            var pods = (await api.ListPodsAsync(set.Spec.Selector.MatchLabels, cancellation))
                .Where(pod => wanted.OrdinalOf(pod.Name()) is not null);

            sets.Add(new(wanted, set.Spec.Replicas ?? 1, [.. pods.Select(pod => Describe(pod, set, readySince))])
            {
                Uid = set.Uid(),
                IsCurrent = set.Status?.ObservedGeneration == set.Generation() && set.GetAnnotation(Spec.RevisionAnnotation) == spec.Revision,
                Template = set.Status?.UpdateRevision ?? "",
                MemoryLimit = PodTrouble.MemoryLimitOf(set.Spec.Template.Spec)?.ToDecimal(),
                Labels = set.Spec.Selector.MatchLabels,
                ScaleEntry = set.Metadata.ManagedFields?.ToList().FindIndex(entry => entry.Subresource == "scale") is >= 0 and int index
                    ? index
                    : null,
                MinReady = TimeSpan.FromSeconds(set.Spec.MinReadySeconds ?? 0),
            });
        }

        _readySince = readySince;
        return sets;
    }

    private Pod Describe(V1Pod pod, V1StatefulSet set, Dictionary<(string, DateTime?), long> readySince)
    {
        var isDeleting = pod.DeletionTimestamp() is not null;
        TimeSpan? readyFor = null;
        if (!isDeleting && pod.Status?.Conditions?.FirstOrDefault(condition => condition.Type == "Ready") is { Status: "True" } ready)
        {
            var key = (pod.Uid(), ready.LastTransitionTime);
            readySince[key] = _readySince.GetValueOrDefault(key, time.GetTimestamp());
            readyFor = time.GetElapsedTime(readySince[key]);
        }

        return new(pod.Name(), pod.Uid())
        {
            IsOutdated = !isDeleting && pod.GetLabel("controller-revision-hash") != set.Status?.UpdateRevision,
            IsRunning = PodTrouble.OwnContainer(pod)?.State?.Running is not null,
            ReadyFor = readyFor,
            Address = pod.Status?.PodIP,
            MemoryLimit = PodTrouble.MemoryLimitOf(pod.Spec)?.ToDecimal(),
            Machine = isDeleting ? null : pod.Spec.NodeName,
            AloneMark = pod.GetLabel(MachinePlanner.Label),
            KnownAddresses = [.. pod.Spec.HostAliases?.Select(alias => alias.Ip) ?? []],
            Crash = isDeleting ? null : PodTrouble.CrashOf(pod, time.GetUtcNow()),
            Trouble = isDeleting ? "it is being deleted" : PodTrouble.Of(pod),
        };
    }
}
