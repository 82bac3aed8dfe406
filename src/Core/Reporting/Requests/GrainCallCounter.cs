using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Quicksilver.Core;

/// <summary>
/// A filter of incoming grain calls that counts them for a <see cref="ReportingHost"/>; Orleans has no metric by method. It is a
/// proxy, because the packages for settings and flags do not depend on Orleans.
/// </summary>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives from it.")]
[UnconditionalSuppressMessage("Trimming", "IL2072", Justification = "Orleans uses these members itself.")]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "Orleans uses these members itself.")]
internal class GrainCallCounter : DispatchProxy
{
    private readonly ConcurrentDictionary<MethodInfo, string> _names = new();
    private ReportingHost _host = null!;
    private MethodInvoker _method = null!;
    private MethodInvoker _next = null!;
    private MethodInvoker _grain = null!;

    /// <summary>The service that a silo takes its filters from; null in an application without Orleans.</summary>
    public static Type? FilterType =>
        RuntimeFeature.IsDynamicCodeSupported ? Type.GetType("Orleans.IIncomingGrainCallFilter, Orleans.Core.Abstractions") : null;

    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "The analyzer of .NET 8 does not know the check for dynamic code.")]
    public static object Create(ReportingHost host)
    {
        // The AOT compiler leaves out the proxy, and its warning, only if the check is in this method.
        if (!RuntimeFeature.IsDynamicCodeSupported)
        {
            throw new NotSupportedException("A filter of grain calls needs dynamic code.");
        }

        var context = Type.GetType("Orleans.IGrainCallContext, Orleans.Core.Abstractions", throwOnError: true)!;
        var filter = (GrainCallCounter)Create(FilterType!, typeof(GrainCallCounter));
        filter._host = host;
        filter._next = MethodInvoker.Create(context.GetMethod("Invoke")!);
        filter._grain = MethodInvoker.Create(context.GetProperty("Grain")!.GetMethod!);
        filter._method = MethodInvoker.Create(context.GetProperty("InterfaceMethod")!.GetMethod!);
        return filter;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        // The calls of Orleans itself, such as the probes between silos, would hide the failures of an application with few calls.
        var context = args![0];
        var counters = _host.Counters;
        if (counters.Length == 0 || IsOfOrleans(_grain.Invoke(context)?.GetType().Namespace))
        {
            return _next.Invoke(context);
        }

        var name = _method.Invoke(context) is MethodInfo method
            ? _names.GetOrAdd(method, static one => $"{one.DeclaringType?.Name}.{one.Name}")
            : RequestCounter.Others;
        return CountAsync(context, name, counters, 0);
    }

    private static bool IsOfOrleans(string? space) => space == "Orleans" || space?.StartsWith("Orleans.", StringComparison.Ordinal) == true;

    /// <param name="counters">One for each staged keyspace that the application reads.</param>
    private async Task CountAsync(object? context, string name, RequestCounter[] counters, int index)
    {
        var counter = counters[index];
        var request = counter.Begin(counter.Find(name));
        request.IsGrainCall = true;
        var outcome = RequestOutcome.Failed;
        try
        {
            var call = index + 1 < counters.Length ? CountAsync(context, name, counters, index + 1) : (Task)_next.Invoke(context)!;

            // The caller goes on in the scheduler of the grain.
            await call.ConfigureAwait(true);
            outcome = RequestOutcome.Answered;
        }
        finally
        {
            counter.End(request, outcome);
        }
    }
}
