using k8s.Autorest;

namespace Quicksilver.Operator;

/// <summary>What one round has to say.</summary>
/// <param name="stop">Of the process.</param>
internal sealed class Findings(CancellationToken stop)
{
    public const string Ready = "ready";

    /// <summary>One for everything that is under way or wrong.</summary>
    public List<string> Lines { get; } = [];

    /// <summary>What a person should know, although the release can be ready.</summary>
    public List<string> Warnings { get; } = [];

    public bool IsReady => Lines.Count == 0;

    public string Status => IsReady ? Ready : string.Join('\n', Lines);

    public void Add(string? line) => Lines.AddRange(line is null ? [] : [line]);

    /// <summary>A failure becomes a line of the status. The next round tries again.</summary>
    public async Task TryAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (HttpOperationException e)
        {
            Add($"Kubernetes refuses: {KubernetesApi.Explain(e)}");
        }
        catch (OperatorException e)
        {
            Add(e.Message);
        }
        catch (Exception e) when (e is not OutOfMemoryException && !stop.IsCancellationRequested)
        {
            Add($"A step has failed, and is tried again: {e.Message}");
        }
    }
}
