using System.Collections.Concurrent;
using System.Diagnostics;

namespace Quicksilver.Core;

/// <summary>
/// Counts the events of the components of Blazor Server, from the activities that .NET 10 starts for them. The metric of these events
/// would not show one that hangs.
/// </summary>
internal sealed class ComponentEventListener(RequestCounter counter, AsyncLocal<OpenRequest?> current)
{
    private const string Source = "Microsoft.AspNetCore.Components";
    private const string HandleEvent = Source + ".HandleEvent";

    /// <summary>No instance of this class listens to this source, so it has listeners only if the application traces components.</summary>
    private static readonly ActivitySource s_twin = new(Source);

    private static int s_instances;

    /// <summary>Blazor samples and starts an activity without an await in between.</summary>
    [ThreadStatic]
    private static ExecutionContext? s_beforeStart;

    /// <summary>A host has one listener for each staged keyspace, and they all see the same activity.</summary>
    private readonly string _property = $"Quicksilver.Request{Interlocked.Increment(ref s_instances)}";

    private readonly ConcurrentDictionary<string, OperationCounter> _operations = new(StringComparer.Ordinal);

    /// <summary>The forms of static pages have events too, but their HTTP requests are counted already.</summary>
    private bool IsInCircuit => current.Value is { IsLongLived: true };

    public static IDisposable Start(RequestCounter counter, AsyncLocal<OpenRequest?> current)
    {
        // The twin must exist before the listener does, which could otherwise be asked about it before the field is set.
        var twin = s_twin;
        var events = new ComponentEventListener(counter, current);
        var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == Source && source != twin,
            Sample = events.Sample,
            ActivityStarted = events.OnStarted,
            ActivityStopped = events.OnStopped,
        };
        ActivitySource.AddActivityListener(listener);
        return listener;
    }

    private ActivitySamplingResult Sample(ref ActivityCreationOptions<ActivityContext> options)
    {
        if (options.Name != HandleEvent || !IsInCircuit)
        {
            return ActivitySamplingResult.None;
        }

        // This is the least that creates an activity, so only the application decides what is recorded.
        s_beforeStart = ExecutionContext.Capture();
        return ActivitySamplingResult.PropagationData;
    }

    private void OnStarted(Activity activity)
    {
        if (activity.OperationName != HandleEvent || !IsInCircuit)
        {
            return;
        }

        var operation = _operations.GetOrAdd(activity.DisplayName, static (shown, all) => all.Find(NameOf(shown)), counter);
        var request = counter.Begin(operation);
        request.MayNeverEnd = true;
        activity.SetCustomProperty(_property, request);

        // The handler must not run in an activity that exists only for counting. The spans that it starts would have a parent that is
        // not recorded, and the usual sampler would drop them all.
        if (s_beforeStart is { } before && !s_twin.HasListeners())
        {
            ExecutionContext.Restore(before);
        }

        s_beforeStart = null;
    }

    private void OnStopped(Activity activity)
    {
        if (activity.GetCustomProperty(_property) is OpenRequest request)
        {
            // Blazor itself ignores a handler that was cancelled, as when the user has left the page.
            counter.End(request, activity.GetTagItem("error.type") switch
            {
                null => RequestOutcome.Answered,
                string error when error.EndsWith("CanceledException", StringComparison.Ordinal) => RequestOutcome.ClientError,
                _ => RequestOutcome.Failed,
            });
        }
    }

    /// <summary>Turns "Event onclick -> Shop.Basket.Pay" into "onclick Shop.Basket.Pay". Only a recorded activity has tags.</summary>
    private static string NameOf(string shown)
    {
        if (shown.Split(' ', 4) is not ["Event", var attribute, "->", var target] || target.LastIndexOf('.') is not (> 0 and var dot))
        {
            return "events of components";
        }

        // The name of a lambda changes from build to build, and that of a generic type has the versions of assemblies.
        var (component, method) = (target[..dot].Split('`')[0], target[dot..]);
        return $"{attribute} {component}{(method.Contains('<', StringComparison.Ordinal) ? "" : method)}";
    }
}
