using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Threading.Channels;

namespace Quicksilver.Core;

/// <summary>
/// A filter of SignalR's hubs that counts their calls for a <see cref="ReportingHost"/>. It is a proxy, because the packages do not depend
/// on ASP.NET Core.
/// </summary>
/// <remarks>SignalR's activities were rejected: .NET 8 lacks them, and they cannot tell a stream from a call that hangs.</remarks>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives from it.")]
[UnconditionalSuppressMessage("Trimming", "IL2072", Justification = "SignalR uses these members itself.")]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "SignalR uses these members itself.")]
internal class HubCallCounter : DispatchProxy
{
    private const string Core = ", Microsoft.AspNetCore.SignalR.Core";
    private const string BlazorHub = "Microsoft.AspNetCore.Components.Server.ComponentHub";

    private readonly ConcurrentDictionary<MethodInfo, HubMethod?> _methods = new();
    private readonly ConcurrentDictionary<Type, MethodInvoker> _delegates = new();
    private ReportingHost _host = null!;
    private MethodInvoker _method = null!;
    private MethodInvoker _hub = null!;
    private Type _refusal = null!;

    /// <summary>The options that have the filters of all hubs; null in an application without ASP.NET Core or dynamic code.</summary>
    public static Type? OptionsType =>
        RuntimeFeature.IsDynamicCodeSupported ? Type.GetType("Microsoft.AspNetCore.SignalR.HubOptions" + Core) : null;

    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "The analyzer of .NET 8 does not know the check for dynamic code.")]
    [UnconditionalSuppressMessage("Trimming", "IL2111", Justification = "The overload for an instance has no annotations.")]
    public static void AddTo(object options, ReportingHost host)
    {
        // The AOT compiler leaves out the proxy, and its warning, only if the check is in this method.
        if (!RuntimeFeature.IsDynamicCodeSupported)
        {
            throw new NotSupportedException("A filter of hubs needs dynamic code.");
        }

        var contract = Type.GetType("Microsoft.AspNetCore.SignalR.IHubFilter" + Core)!;
        var filter = (HubCallCounter)Create(contract, typeof(HubCallCounter));
        var method = Type.GetType("Microsoft.AspNetCore.SignalR.HubInvocationContext" + Core)!.GetMethod("get_HubMethod")!;
        var hub = Type.GetType("Microsoft.AspNetCore.SignalR.HubLifetimeContext" + Core)!.GetMethod("get_Hub")!;
        (filter._host, filter._method, filter._hub) = (host, MethodInvoker.Create(method), MethodInvoker.Create(hub));
        filter._refusal = Type.GetType("Microsoft.AspNetCore.SignalR.HubException, Microsoft.AspNetCore.SignalR.Common")!;
        Type.GetType("Microsoft.AspNetCore.SignalR.HubOptionsExtensions" + Core)!
            .GetMethod("AddFilter", [OptionsType!, contract])!.Invoke(null, [options, filter]);
    }

    /// <summary>Each method of a filter takes a context first, and the next filter last.</summary>
    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        var counters = _host.Counters;
        if (counters.Length == 0)
        {
            return CallNext(args!);
        }

        switch (targetMethod!.Name)
        {
            case "InvokeMethodAsync" when _methods.GetOrAdd((MethodInfo)_method.Invoke(args![0])!, Describe) is { } method:
#pragma warning disable CA2012 // The proxy returns it to SignalR, which awaits it once.
                return CountAsync(method, counters, args);
#pragma warning restore CA2012
            case "OnConnectedAsync" when _hub.Invoke(args![0])!.GetType() is { FullName: not BlazorHub } hub:
                return CountAsync(new($"{hub.Name}.OnConnectedAsync", IsLongLived: false), counters, args).AsTask();
            default:
                return CallNext(args!);
        }
    }

    /// <summary>Returns null for the messages of Blazor's protocol. They return at once, whatever their work then does.</summary>
    private static HubMethod? Describe(MethodInfo method)
    {
        if (method.ReflectedType?.FullName == BlazorHub)
        {
            return null;
        }

        // A method that reads a stream lasts as long as its caller likes. One that returns a stream ends before the first item.
        var readsStream = method.GetParameters().Select(one => one.ParameterType).Where(type => type.IsGenericType)
            .Select(type => type.GetGenericTypeDefinition())
            .Any(type => type == typeof(ChannelReader<>) || type == typeof(IAsyncEnumerable<>));
        return new($"{method.ReflectedType?.Name}.{method.Name}", readsStream);
    }

    /// <param name="counters">One for each staged keyspace that the application reads.</param>
    private async ValueTask<object?> CountAsync(HubMethod method, RequestCounter[] counters, object?[] args, int index = 0)
    {
        var counter = counters[index];
        var request = counter.Begin(counter.Find(method.Name));
        if (method.IsLongLived)
        {
            request.MarkLongLived();
        }

        var outcome = RequestOutcome.Answered;
        try
        {
            var call = index + 1 < counters.Length ? CountAsync(method, counters, args, index + 1) : CallNextAsync(args);
            return await call.ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // In a trimmed application, SignalR calls a method by reflection, which wraps its exception.
            var thrown = (e as TargetInvocationException)?.InnerException ?? e;
            outcome = thrown switch
            {
                OperationCanceledException => request.OutcomeIfCancelled,
                _ when _refusal.IsInstanceOfType(thrown) => RequestOutcome.ClientError,
                _ => RequestOutcome.Failed,
            };
            throw;
        }
        finally
        {
            counter.End(request, outcome);
        }
    }

    private async ValueTask<object?> CallNextAsync(object?[] args)
    {
        var call = CallNext(args);
        if (call is ValueTask<object?> withResult)
        {
            return await withResult.ConfigureAwait(false);
        }

        await ((Task)call!).ConfigureAwait(false);
        return null;
    }

    private object? CallNext(object?[] args)
    {
        var next = args[^1]!;
        return _delegates.GetOrAdd(next.GetType(), InvokerOf).Invoke(next, args.AsSpan(..^1));
    }

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "The trimmer keeps the method Invoke of each delegate.")]
    private static MethodInvoker InvokerOf(Type next) => MethodInvoker.Create(next.GetMethod("Invoke")!);

    private sealed record HubMethod(string Name, bool IsLongLived);
}
