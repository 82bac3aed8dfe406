namespace Quicksilver.Operator;

/// <summary><c>quicksilver-operator wait</c>: shows the status until a round that began after this call is ready.</summary>
internal static class StatusWait
{
    public static async Task RunAsync(Spec spec, KubernetesApi api, TimeProvider time, CancellationToken stop)
    {
        var began = time.GetUtcNow();
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1), time);
        string? shown = null;
        while (shown != Findings.Ready && await timer.WaitForNextTickAsync(stop))
        {
            var state = await OperatorState.ReadAsync(api, spec.Name, stop);
            if (state.TimeOf(OperatorState.CheckedKey) >= began && state[OperatorState.StatusKey] != shown)
            {
                Console.WriteLine(shown = state[OperatorState.StatusKey]);
            }
        }
    }
}
