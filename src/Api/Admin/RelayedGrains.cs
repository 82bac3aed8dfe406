using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;

namespace Quicksilver.Api;

/// <summary>Grain references that send each call as an <see cref="AdminCall"/>, so that tools have one code for all identities.</summary>
internal static class RelayedGrains
{
    public static GrainCalls Over(Func<AdminCall, CancellationToken, Task<Payload>> send) =>
        new((IGrainFactory)Proxy.Of(typeof(IGrainFactory), (getGrain, arguments) =>
            GrainOf(getGrain.ReturnType, Convert.ToString(arguments[0], CultureInfo.InvariantCulture)!, send)));

    private static Proxy GrainOf(Type type, string key, Func<AdminCall, CancellationToken, Task<Payload>> send) =>
        Proxy.Of(type, (called, arguments) =>
        {
            var method = AdminMethods.Find(AdminMethod.NameOf(called)) ?? throw new NotSupportedException($"{called} has no operation.");
            var answer = send(method.Pack(key, arguments), arguments is [.., CancellationToken cancellation] ? cancellation : default);
            return method.Result.Return(answer, called.ReturnType);
        });

    [SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives a type from it.")]
    private class Proxy : DispatchProxy
    {
        private Func<MethodInfo, object?[], object>? _invoke;

        public static Proxy Of(Type type, Func<MethodInfo, object?[], object> invoke)
        {
            var proxy = (Proxy)Create(type, typeof(Proxy));
            proxy._invoke = invoke;
            return proxy;
        }

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args) => _invoke!(targetMethod!, args ?? []);
    }
}
