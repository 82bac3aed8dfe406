using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using CsCheck;
using Quicksilver.Client;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: an edit writes what its function returned, or nothing, and keeps the stored names and unknown properties.
/// Method: random edits of each kind of collection, and single cases.
/// </summary>
public sealed class CheckedEditTests
{
    private static readonly Dictionary<string, Action<Random>> s_kinds = new(
    [
        Kind<Server[]>(items => [.. items]),
        Kind<List<Server>>(items => [.. items]),
        Kind<IReadOnlyList<Server>>(items => [.. items]),
        Kind<IEnumerable<Server>>(items => items.ToHashSet()),
        Kind<Collection<Server>>(items => [.. items]),
        Kind<LinkedList<Server>>(items => new(items)),
        Kind<Queue<Server>>(items => new(items)),
        Kind<ConcurrentQueue<Server>>(items => new(items)),
        Kind<ImmutableArray<Server>>(items => [.. items]),
        Kind<ImmutableList<Server>>(items => [.. items]),
        Kind<ImmutableQueue<Server>>(items => [.. items]),
        Kind<HashSet<Server>>(items => [.. items]),
        Kind<ISet<Server>>(items => new SortedSet<Server>(items)),
        Kind<SortedSet<Server>>(items => [.. items]),
        Kind<ImmutableHashSet<Server>>(items => [.. items]),
        Kind<IImmutableSet<Server>>(items => ImmutableSortedSet.CreateRange(items)),
        Kind<ImmutableSortedSet<Server>>(items => [.. items]),
        Kind<Stack<Server>>(items => new(items)),
        Kind<ImmutableStack<Server>>(items => [.. items]),
        Map<Dictionary<string, Server>>(map => map),
        Map<SortedDictionary<string, Server>>(map => new(map)),
        Map<ConcurrentDictionary<string, Server>>(map => new(map)),
        Map<ImmutableDictionary<string, Server>>(map => map.ToImmutableDictionary()),
    ]);

    public static TheoryData<string> Kinds => [.. s_kinds.Keys];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_random_edit_reads_back_as_its_result(string kind) => Gen.Int.Sample(seed => s_kinds[kind](new(seed)), iter: 100);

    [Fact]
    public void An_edit_of_an_imported_row_keeps_its_names_and_its_other_cells() => Assert.Equal(
        """{"unit_price":5,"is_sold":"t","day":"Friday","server":"{\"host_name\":\"a\",\"port\":2,\"zone\":1}"}""",
        Edit<Product>(
            """{"unit_price":"4.50","is_sold":"t","day":"monday","server":"{\"host_name\": \"a\", \"port\": 1, \"zone\": 1}"}""",
            old => old with { UnitPrice = 5, Day = DayOfWeek.Friday, Server = old.Server with { Port = 2 } }));

    [Fact]
    public void A_single_cell_can_be_edited()
    {
        Assert.Equal("false", Edit<bool>("t", old => !old));
        Assert.Equal("https://shop.example/b", Edit<Uri>("https://shop.example/a", old => new(old, "b")));
        Assert.Equal("[1,2,3]", Edit<int[]>("{1,2}", old => [.. old, 3]));
    }

    [Fact]
    public void A_default_that_differs_at_each_read_is_stored_and_a_computed_value_does_not_count()
    {
        Ticket? edited = null;
        var stored = Edit<Ticket>("""{"count":1}""", old => edited = old with { Count = 2 });

        Assert.Equal(edited, Read<Ticket>(stored));
    }

    [Fact]
    public void Derived_and_salted_values_do_not_prevent_an_edit() => Assert.Matches(
        """^{"count":3,"secret":"[0-9]+:a"}$""", Edit<Line>("""{"count":1,"secret":"0:a"}""", old => old with { Count = 3 }));

    [Fact]
    public void Items_do_not_get_what_their_parent_derives_for_them() => Assert.Equal(
        """{"port":80,"servers":[{"hostName":"b"}]}""",
        Edit<Site>("""{"port":80,"servers":[{"hostName":"a"},{"hostName":"b"}]}""", old => new(old.Port, old.Servers[1..])));

    [Fact]
    public void An_edit_that_would_not_read_back_is_refused()
    {
        var unset = Assert.Throws<InvalidOperationException>(() => Edit<Lossy>("{}", old => old.Raise()));
        var omitted = Assert.Throws<InvalidOperationException>(() => Edit<Lossy>("{}", old => old with { Note = null }));

        Assert.Contains("property Level", unset.Message, StringComparison.Ordinal);
        Assert.Contains("property Note", omitted.Message, StringComparison.Ordinal);
        Assert.Throws<InvalidOperationException>(() => new CheckedEdit<Lossy>(KeyspaceJsonExtensions.Web<Lossy>()).Create(new Lossy().Raise()));
    }

    [Fact]
    public void Items_that_differ_only_in_unknown_properties_are_not_guessed()
    {
        const string Twins = """[{"hostName":"a","zone":1},{"hostName":"a","zone":2}]""";

        Assert.Throws<InvalidOperationException>(() => Edit<Server[]>(Twins, old => old[1..]));
        Assert.Throws<InvalidOperationException>(() => Edit<HashSet<Server>>(Twins, old => [.. old, new("b", 1)]));
    }

    [Fact]
    public void An_object_does_not_move_without_its_unknown_properties()
    {
        const string Pair = """{"x":{"hostName":"a","zone":1},"y":{"hostName":"b","zone":2}}""";

        Assert.Throws<InvalidOperationException>(() => Edit<Dictionary<string, Server>>(Pair, old => new() { ["x"] = old["y"], ["y"] = old["x"] }));
        Assert.Throws<InvalidOperationException>(() => Edit<Dictionary<string, Server>>(Pair, old => new() { ["z"] = old["x"] }));
        Assert.Throws<InvalidOperationException>(() => Edit<(Server[], Server[])>(
            """{"item1":[{"hostName":"a","zone":1}],"item2":[]}""", old => ([], old.Item1)));
        Assert.Equal(
            """{"z":{"hostName":"a","port":0}}""",
            Edit<Dictionary<string, Server>>("""{"x":{"hostName":"a"}}""", old => new() { ["z"] = old["x"] }));
    }

    private static KeyValuePair<string, Action<Random>> Kind<T>(Func<List<Server>, T> create)
        where T : IEnumerable<Server> => new(typeof(T).Name, random => EditAtRandom(random, create, items => items));

    private static KeyValuePair<string, Action<Random>> Map<T>(Func<Dictionary<string, Server>, T> create)
        where T : IDictionary<string, Server> => new(
        typeof(T).Name, random => EditAtRandom(random, items => create(items.ToDictionary(item => item.HostName)), map => map.Values.Order()));

    private static void EditAtRandom<T>(Random random, Func<List<Server>, T> create, Func<T, IEnumerable<Server>> itemsOf)
    {
        var (hasZones, adds, removes, changes) = (random.Next(2) == 0, random.Next(2) == 0, random.Next(2) == 0, random.Next(2) == 0);
        var isMap = typeof(T).IsAssignableTo(typeof(IDictionary<string, Server>));
        var rows = Enumerable.Range(0, random.Next(1, 7)).OrderBy(_ => random.Next()).Select(i =>
            (isMap ? $"'h{i}':" : "") + $"{{'host_name':'h{i}','port':'{random.Next(3)}'{(hasZones ? $",'zone':'h{i}'" : "")}}}");
        var stored = (isMap ? $"{{'servers':{{{string.Join(',', rows)}}}}}" : $"{{'servers':[{string.Join(',', rows)}]}}").Replace('\'', '"');
        T wanted = default!;
        var refusal = Record.Exception(() => stored = Edit<Pool<T>>(stored, old =>
        {
            var items = itemsOf(old.Servers).Order()
                .Where(_ => !removes || random.Next(3) > 0)
                .Select(item => changes && random.Next(2) == 0 ? item with { Port = 10 } : item)
                .Concat(adds ? [new("new", 20)] : []);
            return new(wanted = create([.. items.OrderBy(_ => random.Next())]));
        }));
        if (refusal is not null)
        {
            // The serializer reverses a stack. A new item beside a removed one may also be that item with other values.
            Assert.IsType<InvalidOperationException>(refusal);
            Assert.True(typeof(T).Name.Contains("Stack", StringComparison.Ordinal) || (hasZones && adds && removes), refusal.Message);
            return;
        }

        var (expected, actual) = (itemsOf(wanted), itemsOf(Read<Pool<T>>(stored).Servers));
        var isSet = typeof(T).Name.Contains("Set", StringComparison.Ordinal);
        Assert.Equal((isSet ? expected.Order() : expected).ToList(), (isSet ? actual.Order() : actual).ToList());
        var servers = JsonNode.Parse(stored)!["servers"]!;
        foreach (var server in isMap ? servers.AsObject().Select(field => field.Value) : servers.AsArray())
        {
            var host = server!["host_name"]!.GetValue<string>();
            Assert.Equal(hasZones && host != "new" ? host : null, (string?)server["zone"]);
        }
    }

    private static string Edit<T>(string stored, Func<T, T> edit)
    {
        var (type, value) = (KeyspaceJsonExtensions.Web<T>(), Read<T>(stored));
        var before = JsonSerializer.SerializeToUtf8Bytes(value, type);
        var json = new CheckedEdit<T>(type).Change(Encoding.UTF8.GetBytes(stored), before, edit(value));
        return json is null ? stored : Encoding.UTF8.GetString(json);
    }

    private static T Read<T>(string stored) =>
        KeyspaceJsonExtensions.Parse("key", new(Encoding.UTF8.GetBytes(stored), default, default), KeyspaceJsonExtensions.Web<T>())!;

    private sealed record Pool<T>(T Servers);

    private sealed record Server(string HostName, int Port = 0) : IComparable<Server>
    {
        public int CompareTo(Server? other) => string.CompareOrdinal(HostName, other?.HostName);
    }

    private sealed record Product(decimal UnitPrice, bool IsSold, DayOfWeek Day, Server Server);

    private sealed record Ticket(int Count)
    {
        private static int s_last;

        public int Number { get; init; } = ++s_last;

        public int Age => ++s_last - Number;
    }

    private sealed record Site(int Port, Server[] Servers)
    {
        public Server[] Servers { get; } = [.. Servers.Select(server => server with { Port = Port })];
    }

    private sealed record Line(int Count, [property: JsonConverter(typeof(Salted))] string Secret)
    {
        public int Total { get; } = 2 * Count;

        public int[] Cache { get; } = [Count];

        public int ReadAt { get; } = new Ticket(0).Number;
    }

    private sealed class Salted : JsonConverter<string>
    {
        private int _salt;

        public override string Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => reader.GetString()!.Split(':')[1];

        public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options) => writer.WriteStringValue($"{++_salt}:{value}");
    }

    private sealed record Lossy
    {
        public int Level { get; private set; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public string? Note { get; init; } = "none";

        public Lossy Raise() => this with { Level = Level + 1 };
    }
}
