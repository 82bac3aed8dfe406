using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Quicksilver.Core;

/// <summary>Turns a getter that reflection has found into a delegate that is quick enough to be called for each request.</summary>
internal static class BoundGetter
{
    /// <param name="getter">The getter of a property of a class, or an extension method without further parameters.</param>
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "The analyzer of .NET 8 does not know the check for dynamic code.")]
    public static Func<object, TResult>? For<TResult>(MethodInfo? getter)
    {
        if (getter is null)
        {
            return null;
        }

        // The AOT compiler leaves out the generic call, and its warning, only if the check is in this method.
        if (!RuntimeFeature.IsDynamicCodeSupported)
        {
            return ByReflection<TResult>(getter);
        }

        var owner = getter.IsStatic ? getter.GetParameters()[0].ParameterType : getter.DeclaringType!;
        var bind = typeof(BoundGetter).GetMethod(nameof(ByDelegate), BindingFlags.NonPublic | BindingFlags.Static)!;
        return (Func<object, TResult>)bind.MakeGenericMethod(owner, typeof(TResult)).Invoke(null, [getter])!;
    }

    private static Func<object, TResult> ByDelegate<TOwner, TResult>(MethodInfo getter)
        where TOwner : class
    {
        var get = getter.CreateDelegate<Func<TOwner, TResult>>();
        return owner => get((TOwner)owner);
    }

    private static Func<object, TResult> ByReflection<TResult>(MethodInfo getter)
    {
        var invoker = MethodInvoker.Create(getter);
        if (getter.IsStatic)
        {
            return owner => (TResult)invoker.Invoke(null, owner)!;
        }

        return owner => (TResult)invoker.Invoke(owner)!;
    }
}
