using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Quicksilver.Model;

/// <summary>
/// A filter of incoming grain calls that tells a <see cref="ReportingHost"/> which of them throw; Orleans has no metric for that. It is a
/// proxy, because the packages for settings and flags do not depend on Orleans.
/// </summary>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives from it.")]
[UnconditionalSuppressMessage("Trimming", "IL2072", Justification = "Orleans uses these members itself.")]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "Orleans uses these members itself.")]
internal class GrainCallCounter : DispatchProxy
{
    private ReportingHost _host = null!;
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
        return filter;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        // The calls of Orleans itself, such as the probes between silos, would hide the failures of an application with few calls.
        var context = args![0];
        return _host.CountsGrainCalls && _grain.Invoke(context)?.GetType().Namespace?.Split('.', 2)[0] != "Orleans"
            ? CountAsync(context)
            : _next.Invoke(context);
    }

    private async Task CountAsync(object? context)
    {
        var hasFailed = false;
        try
        {
            // The caller goes on in the scheduler of the grain.
            await ((Task)_next.Invoke(context)!).ConfigureAwait(true);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            hasFailed = true;
            throw;
        }
        finally
        {
            _host.OnGrainCallEnded(hasFailed);
        }
    }
}
