using System.Linq.Expressions;
using System.Reflection;
using Orleans.Serialization.Invocation;

namespace Quicksilver.Hosting;

/// <summary>Decides a call of a <see cref="LimitedCaller"/>.</summary>
internal delegate Decision<T> LimitedRule<T>(LimitedCaller who, GatewayCall call, T request);

/// <summary>
/// One grain method of the <see cref="RightsTable"/>, with its rules. The method is named by an expression that calls it, whose
/// parameters are the arguments that the rules see. So a row stops compiling when the signature of its method changes.
/// </summary>
internal abstract record RightsRow(MethodInfo Method)
{
    /// <summary>True if a new node answers the call before it has heard any rights.</summary>
    public bool IsAnsweredByNewNode { get; private init; }

    /// <inheritdoc cref="IsAnsweredByNewNode"/>
    public RightsRow AlsoAtNewNode() => this with { IsAnsweredByNewNode = true };

    /// <summary>Hands the call back to the gate, with the type of this row's request.</summary>
    public abstract Task InvokeAsync(CallGate gate, IIncomingGrainCallContext context, Caller caller, GatewayCall call);

    /// <summary>A row whose rules look at no argument.</summary>
    public static RightsRow<ValueTuple> Row<TGrain>(Expression<Action<TGrain>> call) => new(MethodOf(call), _ => default, (_, _) => { });

    /// <summary>A row whose rules look at one argument.</summary>
    public static RightsRow<T> Row<TGrain, T>(Expression<Action<TGrain, T>> call)
    {
        var position = PositionOf(call, 1);
        return new(MethodOf(call), sent => (T)sent.GetArgument(position)!, (sent, request) => sent.SetArgument(position, request!));
    }

    /// <summary>A row whose rules look at two arguments.</summary>
    public static RightsRow<(T1, T2)> Row<TGrain, T1, T2>(Expression<Action<TGrain, T1, T2>> call)
    {
        var (first, second) = (PositionOf(call, 1), PositionOf(call, 2));
        return new(
            MethodOf(call),
            sent => ((T1)sent.GetArgument(first)!, (T2)sent.GetArgument(second)!),
            (sent, request) =>
            {
                sent.SetArgument(first, request.Item1!);
                sent.SetArgument(second, request.Item2!);
            });
    }

    private static MethodInfo MethodOf(LambdaExpression call) => ((MethodCallExpression)call.Body).Method;

    /// <summary>The position among the method's arguments of a parameter of the expression.</summary>
    public static int PositionOf(LambdaExpression call, int parameter)
    {
        var position = ((MethodCallExpression)call.Body).Arguments.IndexOf(call.Parameters[parameter]);
        return position >= 0 ? position : throw new ArgumentException($"{call} must pass each of its parameters on unchanged.");
    }
}

/// <inheritdoc/>
/// <param name="Read">Gets the request from a call.</param>
/// <param name="Write">Puts the request that was allowed into the call.</param>
internal sealed record RightsRow<T>(MethodInfo Method, Func<IInvokable, T> Read, Action<IInvokable, T> Write) : RightsRow(Method)
{
    /// <summary>Is applied first, to every certificate and in every mode. Most rows have none.</summary>
    public Func<GatewayCall, T, Decision<T>>? RuleForAll { get; private init; }

    /// <summary>Is applied to a <see cref="LimitedCaller"/>. It denies unless the row names another rule.</summary>
    public Func<LimitedCaller, GatewayCall, T, ValueTask<Decision<T>>> RuleForLimited { get; private init; } =
        (who, _, request) => new(ClusterRules.Nobody(who).For(request));

    /// <inheritdoc cref="RuleForAll"/>
    public RightsRow<T> Always(Func<GatewayCall, T, Decision<T>> rule) => this with { RuleForAll = rule };

    public RightsRow<T> Limited(Func<LimitedCaller, Verdict> rule) => Limited((who, _, request) => rule(who).For(request));

    public RightsRow<T> Limited(Func<LimitedCaller, T, Decision<T>> rule) => Limited((who, _, request) => rule(who, request));

    public RightsRow<T> Limited(LimitedRule<T> rule) =>
        this with { RuleForLimited = (who, call, request) => new(rule(who, call, request)) };

    public RightsRow<T> Limited(Func<LimitedCaller, T, ValueTask<Decision<T>>> rule) =>
        this with { RuleForLimited = (who, _, request) => rule(who, request) };

    /// <inheritdoc/>
    public override Task InvokeAsync(CallGate gate, IIncomingGrainCallContext context, Caller caller, GatewayCall call) =>
        gate.InvokeAsync(this, context, caller, call);
}
