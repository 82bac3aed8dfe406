using System.Linq.Expressions;
using Quicksilver.Api;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>What the rules of a <see cref="RelayRow"/> know about a call, apart from its arguments.</summary>
/// <param name="Key">The key of the grain.</param>
/// <param name="Caller">Null for a caller with an unrestricted certificate.</param>
/// <param name="By">The name of a caller that is a principal.</param>
internal sealed record RelayedCall(AdminMethod Method, string Key, CallerIdentity? Caller, string? By)
{
    public QuicksilverException InvalidArguments() => Method.Invalid("arguments");
}

/// <summary>
/// One grain method of the <see cref="RelayTable"/>. As in a <see cref="RightsRow"/>, an expression names the method, and the parameters
/// of the expression are the arguments that the rule sees. Invariant: each other argument is marked with <see cref="Any{T}"/>.
/// </summary>
internal abstract record RelayRow(AdminMethod Method)
{
    /// <summary>True if the answer depends on the caller's rights, so that the node which answers must judge the caller itself.</summary>
    public bool IsJudgedByTarget { get; private init; }

    /// <inheritdoc cref="IsJudgedByTarget"/>
    public RelayRow JudgedByTarget() => this with { IsJudgedByTarget = true };

    /// <summary>The operation that a call with these arguments needs.</summary>
    public abstract AdminOperation OperationWith(object?[] values);

    /// <summary>Returns the arguments for the grain. Throws <see cref="QuicksilverException"/> if the rule refuses them.</summary>
    public abstract object?[] Bind(RelayedCall call, object?[] values);

    /// <summary>Remembers from an answer what the arguments of later calls may name.</summary>
    public abstract void Learn(object?[] values, object? answer);

    /// <summary>Marks an argument that the caller may choose freely.</summary>
    public static T Any<T>() => default!;

    /// <summary>A row that limits no argument.</summary>
    public static RelayRow<ValueTuple> Row<TGrain>(Expression<Action<TGrain>> call) =>
        new(MethodOf(call), _ => default, (_, _) => { }, (_, none) => none);

    /// <summary>A row whose rule checks or replaces one argument.</summary>
    public static RelayRow<T> Row<TGrain, T>(Expression<Action<TGrain, T>> call, Func<RelayedCall, T, T> rule)
    {
        var position = RightsRow.PositionOf(call, 1);
        return new(MethodOf(call), values => (T)values[position]!, (values, request) => values[position] = request, rule);
    }

    /// <summary>A row whose rule checks or replaces two arguments.</summary>
    public static RelayRow<(T1, T2)> Row<TGrain, T1, T2>(
        Expression<Action<TGrain, T1, T2>> call, Func<RelayedCall, (T1, T2), (T1, T2)> rule)
    {
        var (first, second) = (RightsRow.PositionOf(call, 1), RightsRow.PositionOf(call, 2));
        return new(
            MethodOf(call), values => ((T1)values[first]!, (T2)values[second]!),
            (values, request) => (values[first], values[second]) = request, rule);
    }

    private static AdminMethod MethodOf(LambdaExpression call)
    {
        var body = (MethodCallExpression)call.Body;
        if (!body.Arguments.All(IsDeclared))
        {
            throw new ArgumentException($"{call} must give each argument to its rule, or mark it with {nameof(Any)}.");
        }

        return AdminMethods.Find(body.Method) ?? throw new ArgumentException($"{call} has no operation in {nameof(AdminMethods)}.");
    }

    private static bool IsDeclared(Expression argument) =>
        argument is ParameterExpression or MethodCallExpression { Method.Name: nameof(Any) } || argument.Type == typeof(CancellationToken);
}

/// <inheritdoc/>
/// <param name="Read">Gets the request from the arguments.</param>
/// <param name="Write">Puts the request that the rule has returned into the arguments.</param>
internal sealed record RelayRow<T>(AdminMethod Method, Func<object?[], T> Read, Action<object?[], T> Write, Func<RelayedCall, T, T> Rule)
    : RelayRow(Method)
{
    private Func<T, bool>? IsForced { get; init; }

    private Action<T, object?>? OnAnswer { get; init; }

    /// <summary>A forced change can cost the hub its majority, so it needs <see cref="AdminOperation.ChangeCluster"/>.</summary>
    public RelayRow<T> ForcedIf(Func<T, bool> isForced) => this with { IsForced = isForced };

    public RelayRow<T> Then<TAnswer>(Action<T, TAnswer> learn) =>
        this with { OnAnswer = (request, answer) => learn(request, (TAnswer)answer!) };

    public override AdminOperation OperationWith(object?[] values) =>
        IsForced?.Invoke(Read(values)) == true ? AdminOperation.ChangeCluster : Method.Operation;

    public override object?[] Bind(RelayedCall call, object?[] values)
    {
        object?[] bound = [.. values];
        Write(bound, Rule(call, Read(values)));
        return bound;
    }

    public override void Learn(object?[] values, object? answer) => OnAnswer?.Invoke(Read(values), answer);
}
