using System.Globalization;
using System.Reflection;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>Converts between the calls of one grain method and <see cref="AdminCall"/>.</summary>
internal sealed class AdminMethod(MethodInfo method, AdminOperation operation)
{
    public string Name { get; } = NameOf(method);

    public MethodInfo Info => method;

    public AdminOperation Operation => operation;

    /// <summary>Without the cancellation token, which is the last one.</summary>
    public ParameterInfo[] Parameters { get; } = [.. method.GetParameters().Where(one => one.ParameterType != typeof(CancellationToken))];

    public AdminCodec Result => AdminCodec.Of(method.ReturnType.GenericTypeArguments is [var type] ? type : typeof(bool));

    public static string NameOf(MethodInfo method) => $"{AliasOf(method.DeclaringType!)}/{AliasOf(method)}";

    private static string AliasOf(MemberInfo member) => member.GetCustomAttribute<AliasAttribute>()?.Alias ?? member.Name;

    public AdminCall Pack(string key, object?[] arguments) =>
        new("", Name, key, Array.ConvertAll(Parameters, one => AdminCodec.Of(one.ParameterType).Write(arguments[one.Position])));

    /// <summary>Throws <see cref="QuicksilverException"/> (InvalidRequest) for arguments of another number or type.</summary>
    public object?[] Unpack(AdminCall call)
    {
        try
        {
            return call.Arguments.Length == Parameters.Length && Array.TrueForAll(call.Arguments, PlainFields.AreAll)
                ? Array.ConvertAll(Parameters, one => AdminCodec.Of(one.ParameterType).Read(call.Arguments[one.Position]))
                : throw new FormatException();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw Invalid("arguments");
        }
    }

    public Task<object?> InvokeAsync(IGrainFactory grains, string key, object?[] arguments, CancellationToken cancellation)
    {
        object?[] all = method.GetParameters().Length > arguments.Length ? [.. arguments, cancellation] : arguments;
        return Result.AwaitAsync(method.Invoke(GrainOf(grains, key), BindingFlags.DoNotWrapExceptions, null, all, null)!);
    }

    private IGrain GrainOf(IGrainFactory grains, string key) => method.DeclaringType! switch
    {
        var type when type.IsAssignableTo(typeof(IGrainWithStringKey)) =>
            NodeId.TryParse(key, out _) ? grains.GetGrain(type, key) : throw Invalid("key"),
        var type when type == typeof(IKeyspaceGrain) =>
            uint.TryParse(key, CultureInfo.InvariantCulture, out var keyspace) ? grains.GetGrain(type, keyspace) : throw Invalid("key"),
        var type => grains.GetGrain(type, 0),
    };

    public QuicksilverException Invalid(string part) =>
        new(QuicksilverErrorCode.InvalidRequest, $"The node cannot use the {part} of the call {Name}. Use a client of its version.");
}
