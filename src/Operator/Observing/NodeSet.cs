namespace Quicksilver.Operator;

/// <summary>A StatefulSet and its pods, as Kubernetes has them now.</summary>
internal sealed record NodeSet(SetSpec Spec, int Replicas, IReadOnlyList<Pod> Pods)
{
    public string Uid { get; init; } = "";

    /// <summary>False until Kubernetes has processed the version of the StatefulSet that belongs to the operator's spec.</summary>
    public bool IsCurrent { get; init; } = true;

    /// <summary>Changes with the template of the pods.</summary>
    public string Template { get; init; } = "";

    /// <summary>Of new pods, in bytes; null for none.</summary>
    public decimal? MemoryLimit { get; init; }

    /// <summary>The labels of its pods and volume claims.</summary>
    public IDictionary<string, string> Labels { get; init; } = new Dictionary<string, string>();

    /// <summary>The index of the managed fields that <c>kubectl scale</c> has left; null if there are none.</summary>
    public int? ScaleEntry { get; init; }

    /// <summary>How long a pod must be ready before the next one stops. Until then, cached DNS answers have its old address.</summary>
    public TimeSpan MinReady { get; init; }

    /// <summary>The last <see cref="MachinePlanner.MarkOf"/>, from the operator's ConfigMap. It outlives the labels of the pods.</summary>
    public string? RememberedMark { get; init; }

    public bool HasReadyPod => Pods.Any(pod => pod.IsReady);

    /// <summary>The pods that are to run in the end. One that does not exist is <see cref="Pod.Missing"/>.</summary>
    public IEnumerable<Pod> Wanted => Spec.FirstNodes(Spec.Role == SetRole.Replicas ? Replicas : Spec.Size)
        .Select(name => Pods.FirstOrDefault(pod => pod.Name == name) ?? Pod.Missing(name));
}

internal sealed record Pod(string Name, string Uid)
{
    /// <summary>It has an older template than its StatefulSet, and is not being deleted.</summary>
    public bool IsOutdated { get; init; }

    public bool IsRunning { get; init; }

    /// <summary>How long it has been ready; null if it is not, or is being deleted.</summary>
    public TimeSpan? ReadyFor { get; init; }

    public bool IsReady => ReadyFor is not null;

    public string? Address { get; init; }

    /// <summary>In bytes; null for none.</summary>
    public decimal? MemoryLimit { get; init; }

    /// <summary>Null until it is scheduled.</summary>
    public string? Machine { get; init; }

    /// <summary>The value of its label <see cref="MachinePlanner.Label"/>.</summary>
    public string? AloneMark { get; init; }

    /// <summary>The addresses of hub members in its file of hosts.</summary>
    public IReadOnlyList<string> KnownAddresses { get; init; } = [];

    /// <summary>The last one; null if its node has not crashed.</summary>
    public Crash? Crash { get; init; }

    /// <summary>What Kubernetes says of a pod that does not run.</summary>
    public string? Trouble { get; init; }

    public static Pod Missing(string name) => new(name, "") { Trouble = "the pod does not exist" };

    public override string ToString() => Trouble is null ? Name : $"{Name} ({Trouble})";
}

/// <param name="Ago">By the clocks of two machines.</param>
/// <param name="MayRepeat">True if the node ran out of memory, or has crashed before.</param>
internal sealed record Crash(string Cause, TimeSpan Ago, bool MayRepeat);
