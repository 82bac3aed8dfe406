namespace Quicksilver.Core;

/// <summary>Starts work that outlives the scopes, the trace and the grain of its caller.</summary>
internal static class Detached
{
    public static Task Run(Func<Task> work)
    {
        using var suppressed = ExecutionContext.SuppressFlow();
        return Task.Run(work);
    }
}
