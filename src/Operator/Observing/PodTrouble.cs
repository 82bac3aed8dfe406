using k8s.Models;

namespace Quicksilver.Operator;

/// <summary>Says in one line why a pod does not run.</summary>
internal static class PodTrouble
{
    private const int MaxLength = 600;

    /// <summary>Null if it runs, or Kubernetes has nothing to say.</summary>
    public static string? Of(V1Pod pod)
    {
        if (pod.Status?.Conditions?.FirstOrDefault(condition => condition is { Type: "PodScheduled", Status: "False" }) is { } pending)
        {
            return InOneLine(pending.Message);
        }

        var container = pod.Status?.ContainerStatuses?.FirstOrDefault();
        if (container?.State is { Running: not null } or { Terminated.ExitCode: 0 })
        {
            return null;
        }

        // The message of a container that has failed is the end of its log.
        if ((container?.State?.Terminated ?? container?.LastState?.Terminated) is { } end)
        {
            return $"exit code {end.ExitCode}: {InOneLine(end.Message ?? end.Reason)}";
        }

        return InOneLine(container?.State?.Waiting?.Message ?? container?.State?.Waiting?.Reason);
    }

    private static string? InOneLine(string? text)
    {
        var line = text?.Trim().ReplaceLineEndings(" ");
        return line?.Length > MaxLength ? $"...{line[^MaxLength..]}" : line;
    }
}
