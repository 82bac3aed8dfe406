using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Serialization;
using Orleans.Storage;
using Quicksilver.Client;

/// <summary>The state of a grain.</summary>
[GenerateSerializer]
public sealed class State<T>
{
    [Id(0)]
    public T? Value { get; set; }
}

/// <summary>Stores and loads states as a silo with default settings does. The silo registers a client only if the arguments say so.</summary>
internal static class Storage
{
    public static bool HasClient { get; } = Environment.GetCommandLineArgs().Contains("--with-client");

    public static IServiceProvider Silo { get; } = BuildSilo();

    public static Dictionary<string, IGrainStorageSerializer> Formats { get; } = new()
    {
        ["json"] = Silo.GetRequiredService<IGrainStorageSerializer>(),
        ["binary"] = new OrleansGrainStorageSerializer(Silo.GetRequiredService<Serializer>()),
    };

    /// <summary>A generic type gets a row as its argument, so that its name contains another of our names.</summary>
    public static Type Close(Type type) => type.IsGenericTypeDefinition ? type.MakeGenericType(typeof(Quicksilver.Client.Row)) : type;

    public static Type FieldOf(string shape, Type type) => shape switch
    {
        "alone" => type,
        "list" => typeof(List<>).MakeGenericType(type),
        "array" => type.MakeArrayType(),
        "dictionary" => typeof(Dictionary<,>).MakeGenericType(typeof(string), type),
        _ => typeof(object),
    };

    public static byte[] Store(string format, Type field, object value) => (byte[])Call(nameof(StoreAs), field, format, value);

    /// <summary>Returns the type and the content of the loaded value, without the names of our assemblies.</summary>
    public static string Load(string format, Type field, byte[] stored) => (string)Call(nameof(LoadAs), field, format, stored);

    /// <summary>Loads a state and stores it again.</summary>
    public static byte[] Restore(string format, Type field, byte[] stored) => (byte[])Call(nameof(RestoreAs), field, format, stored);

    public static byte[] RestoreAs<T>(string format, byte[] stored) => StoreAs(format, Formats[format].Deserialize<State<T>>(new(stored))!.Value);

    public static byte[] StoreAs<T>(string format, T value) => Formats[format].Serialize(new State<T> { Value = value }).ToArray();

    public static string LoadAs<T>(string format, byte[] stored)
    {
        var state = Formats[format].Deserialize<State<T>>(new(stored));
        return Regex.Replace($"{state!.Value!.GetType()} {Formats["json"].Serialize(state)}", @", Quicksilver\.Orleans\.\w+", "");
    }

    private static IServiceProvider BuildSilo()
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        if (HasClient)
        {
            builder.Services.AddQuicksilverClient();
        }

        return builder.UseOrleans(silo => silo.UseLocalhostClustering()).Build().Services;
    }

    private static object Call(string method, Type field, params object[] arguments) =>
        typeof(Storage).GetMethod(method)!.MakeGenericMethod(field).Invoke(null, arguments)!;
}
