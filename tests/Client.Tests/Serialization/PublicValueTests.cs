using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Serialization;
using Orleans.Storage;
using Quicksilver.Core;
using Quicksilver.Model;
using JsonConvert = Newtonsoft.Json.JsonConvert;

namespace Quicksilver.Client.Tests;

/// <summary>
/// Goal: every public value can leave its method. Method: each public record and struct of the client's packages, found by reflection,
/// goes through each serializer, with text, with bytes that are not text, and with text that looks like a time. It does so again
/// with parts that are empty, default, null or shared.
/// </summary>
public sealed partial class PublicValueTests
{
    private static readonly IServiceProvider s_orleans =
        Host.CreateEmptyApplicationBuilder(null).UseOrleans(silo => silo.UseLocalhostClustering()).Build().Services;

    private static readonly Dictionary<string, Type> s_types = typeof(Key).Assembly.ExportedTypes
        .Where(type => type is { IsValueType: true, IsEnum: false, IsByRefLike: false } || type.GetMethod("<Clone>$") is not null)
        .ToDictionary(type => type.FullName!, type => type.IsGenericTypeDefinition ? type.MakeGenericType(typeof(Row)) : type);

    private static readonly JsonSerializerOptions s_snakeCase = new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

    public static TheoryData<string> Types => [.. s_types.Keys];

    [Theory]
    [MemberData(nameof(Types))]
    public void A_value_comes_back_from_each_serializer(string type)
    {
        var check = typeof(PublicValueTests).GetMethod(nameof(AssertTravels), BindingFlags.NonPublic | BindingFlags.Static)!;
        foreach (var bytes in new byte[][] { [.. "grün"u8], [0x80, 0], [.. "2026-01-31T12:00:00.10+01:00"u8] })
        {
            check.MakeGenericMethod(s_types[type])
                .Invoke(null, BindingFlags.DoNotWrapExceptions, null, [new Samples(bytes).Of(s_types[type])], null);
        }

        Assert.Equal(new ReadOptions(), ReadOptions.Session);
    }

    /// <summary>A serializer may write the second of two equal parts as a reference, so one value alone proves little.</summary>
    [Theory]
    [MemberData(nameof(Types))]
    public void Values_with_empty_default_or_shared_parts_come_back_from_one_message(string type)
    {
        var check = typeof(PublicValueTests).GetMethod(nameof(AssertTravelTogether), BindingFlags.NonPublic | BindingFlags.Static)!
            .MakeGenericMethod(s_types[type]).CreateDelegate<Action<Samples>>();

        Assert.All(Enum.GetValues<SampleKind>(), kind => check(new([65], kind)));
    }

    [Fact]
    public void The_empty_state_of_a_new_grain_and_dictionaries_by_key_come_back()
    {
        AssertTravels(new Tuple<WatchCursor, WatchCursor?, SessionToken, Key, Revision?, Entry?>(default, null, default, default, null, null));
        AssertTravels(new Dictionary<Key, Revision> { ["a/b"] = new(3) });
        AssertTravels(new WatchOptions { Prefixes = ["a/", "b/"] });
    }

    [Fact]
    public void The_JSON_is_readable_also_from_generated_code()
    {
        const string Expected = """{"Key":"a","Entry":{"Value":"on","Revision":3}}""";
        var row = new Row("a", new("on"u8.ToArray(), default, new(3)));

        Assert.Equal(Expected, JsonSerializer.Serialize(row, Generated.Default.Row));
        Assert.Equal(Expected, JsonConvert.SerializeObject(row));
        Assert.Equal("on", JsonSerializer.Deserialize(Expected, Generated.Default.Row)!.Entry.Text);
    }

    [Fact]
    public void A_cursor_that_version_0_5_stored_without_read_only_properties_is_read() => Assert.Equal(
        new(new(1, 2), new(3), new(LogId.Main, new(4, 5), new(6))),
        JsonSerializer.Deserialize<WatchCursor>(
            """{"Cluster":{"High":1,"Low":2},"Keyspace":{"Value":3},"Position":{"Log":{"Value":0},"History":{"High":4,"Low":5},"Revision":{"Value":6}}}"""));

    [Fact]
    public void A_log_shows_each_result_without_the_names_of_collection_types()
    {
        Type[] calls = [typeof(IKeyspace), typeof(ICatalog), typeof(IKeyspaceHistory)];
        var results = calls.SelectMany(type => type.GetMethods()).SelectMany(method => method.ReturnType.GenericTypeArguments)
            .Where(type => !type.IsInterface).Concat(typeof(WatchEvent).GetNestedTypes()).Concat(typeof(Change).GetNestedTypes());

        Assert.All(results, type => Assert.DoesNotMatch(@"System\.|Quicksilver\.", $"{new Samples([65]).Of(type)}"));
    }

    [Fact]
    public void A_callback_is_refused_by_each_serializer() => Assert.All(
        Ways<WatchOptions>(), way => Assert.Throws<NotSupportedException>(() => way.Value(new() { Trouble = _ => { } })));

    [Theory]
    [InlineData("\"secret\"")]
    [InlineData("[]")]
    [InlineData("{}")]
    public void Other_JSON_is_an_error_of_its_serializer(string json)
    {
        Assert.Throws<JsonException>(() => JsonSerializer.Deserialize<WatchCursor>(json));
        Assert.Throws<Newtonsoft.Json.JsonSerializationException>(() => JsonConvert.DeserializeObject<Entry>(json));
    }

    private static void AssertTravelTogether<T>(Samples samples)
    {
        var (first, second) = ((T)samples.Of(typeof(T))!, (T)samples.Of(typeof(T))!);
        AssertTravels(new[] { first, second, first });
    }

    private static void AssertTravels<T>(T value)
    {
        foreach (var (name, travel) in Ways<T>())
        {
            var failure = Record.Exception(() => Assert.Equal(Samples.Describe(value), Samples.Describe(travel(value))));
            Assert.True(failure is null, $"{name}: {failure?.GetBaseException().Message}");
        }
    }

    private static Dictionary<string, Func<T, T?>> Ways<T>()
    {
        var calls = s_orleans.GetRequiredService<Serializer>();
        var storage = s_orleans.GetRequiredService<IGrainStorageSerializer>();
        return new()
        {
            ["grain call"] = value => calls.Deserialize<T>(calls.SerializeToArray(value)),
            ["local grain call"] = value => s_orleans.GetRequiredService<DeepCopier>().Copy(value),
            ["grain storage"] = value => storage.Deserialize<T>(storage.Serialize(value)),
            ["System.Text.Json"] = value => JsonSerializer.Deserialize<T>(JsonSerializer.Serialize(value)),
            ["with a naming policy"] = value => JsonSerializer.Deserialize<T>(JsonSerializer.Serialize(value, s_snakeCase), s_snakeCase),
            ["Newtonsoft.Json"] = value => JsonConvert.DeserializeObject<T>(JsonConvert.SerializeObject(value)),
        };
    }

    [JsonSerializable(typeof(Row))]
    private sealed partial class Generated : JsonSerializerContext;
}
