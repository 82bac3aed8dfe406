using k8s.Models;

namespace Quicksilver.Operator;

/// <summary>Says in one line why a pod does not run.</summary>
internal static class PodTrouble
{
    private const int MaxLength = 600;
    private const int RepeatedRestarts = 3;

    /// <summary>A member exits with it to join the hub again.</summary>
    private const int RemovedExit = 15;

    /// <summary>Not every container runtime says that the memory was the reason.</summary>
    private const int KilledExit = 137;

    /// <summary>The container runtime reports it after a restart of the machine.</summary>
    private const int UnknownExit = 255;

    /// <summary>The node or the step of a restore, and not a sidecar.</summary>
    public static V1ContainerStatus? OwnContainer(V1Pod pod) =>
        pod.Status?.ContainerStatuses?.FirstOrDefault(container => IsOwn(container.Name));

    /// <summary>Null if it has none.</summary>
    public static ResourceQuantity? MemoryLimitOf(V1PodSpec pod) =>
        pod.Containers.FirstOrDefault(one => IsOwn(one.Name))?.Resources?.Limits?.FirstOrDefault(limit => limit.Key == "memory").Value;

    public static Crash? CrashOf(V1Pod pod, DateTimeOffset now) => OwnContainer(pod) is { } container
        && LastEnd(container) is { ExitCode: not (0 or RemovedExit or UnknownExit), FinishedAt: { } at } end
            ? new(Describe(pod, end), now.UtcDateTime - at, LacksMemory(end) || container.RestartCount >= RepeatedRestarts)
            : null;

    /// <summary>Null if it runs, or Kubernetes has nothing to say.</summary>
    public static string? Of(V1Pod pod)
    {
        if (pod.Status?.Conditions?.FirstOrDefault(condition => condition is { Type: "PodScheduled", Status: "False" }) is { } pending)
        {
            return InOneLine(pending.Message);
        }

        var container = OwnContainer(pod);
        if (container?.State is { Running: not null } or { Terminated.ExitCode: 0 })
        {
            return null;
        }

        var waiting = container?.State?.Waiting;
        return LastEnd(container) is { } end ? Describe(pod, end) : InOneLine(waiting?.Message ?? waiting?.Reason);
    }

    private static bool IsOwn(string container) => container is "node" or "restore";

    private static V1ContainerStateTerminated? LastEnd(V1ContainerStatus? container) =>
        container?.State?.Terminated ?? container?.LastState?.Terminated;

    /// <summary>The kernel ends a process at the limit of its container, and .NET at the part of it that is for the heap.</summary>
    private static bool LacksMemory(V1ContainerStateTerminated end) => end.ExitCode == KilledExit
        || end.Message?.Contains(nameof(OutOfMemoryException), StringComparison.Ordinal) == true
        || end.Message?.Contains("Out of memory", StringComparison.Ordinal) == true;

    /// <summary>The message of a container that has failed is the end of its log.</summary>
    private static string Describe(V1Pod pod, V1ContainerStateTerminated end)
    {
        if (!LacksMemory(end))
        {
            return $"exit code {end.ExitCode}: {InOneLine(end.Message ?? end.Reason)}";
        }

        var how = end is { ExitCode: KilledExit, Reason: not "OOMKilled" } ? "it was killed, probably because " : "";
        return MemoryLimitOf(pod.Spec) is { } limit
            ? $"{how}it needs more than its memory limit of {limit}: raise resources.limits.memory"
            : $"{how}its machine ran out of memory: raise resources.requests.memory";
    }

    private static string? InOneLine(string? text)
    {
        var line = text?.Trim().ReplaceLineEndings(" ");
        return line?.Length > MaxLength ? $"...{line[^MaxLength..]}" : line;
    }
}
