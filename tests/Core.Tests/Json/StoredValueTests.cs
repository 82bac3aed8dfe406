using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Quicksilver.Client;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: a stored value is never read as another one, and what the client writes reads back. Method: single values, read by
/// reflection and with a generated context.
/// </summary>
public sealed partial class StoredValueTests
{
    [Theory]
    [InlineData("{'name':'a','price':4}", false)]
    [InlineData("{'name':'a','price':'4.50'}", false)]
    [InlineData("{'name':'a','NAME':'b','price':4}", false)]
    [InlineData("{'title':'a','unit_price':4}", false)]
    [InlineData("{'name':'a','unitPrice':4,'size':{'breadth':1}}", false)]
    [InlineData("{'name':'a'}", true)]
    [InlineData("{'$schema':'s','name':'a'}", true)]
    [InlineData("{'name':'a','unitPrice':4,'newer':1}", true)]
    public void A_value_is_invalid_if_it_has_another_name_in_place_of_a_needed_one(string json, bool isValid) =>
        Assert.All(Contracts<Product>(), contract =>
        {
            // The second read knows the names, and takes the fast path.
            var reader = TypedJson<Product>.For(contract);
            Assert.Equal((isValid, isValid), (reader.TryRead(Json(json), out _) is null, reader.TryRead(Json(json), out _) is null));
        });

    [Theory]
    [InlineData("{'hits':1,'created':'2027-01-04','id':17,'tags':[true]}", true)]
    [InlineData("{'isPermanent':true,'isOften':false}", true)]
    [InlineData("{'hits':1,'forever':true}", false)]
    [InlineData("{'hits':1,'created':'2027-01-04','forever':'t'}", false)]
    [InlineData("{'hits':1,'forever':1}", false)]
    public void A_value_may_omit_false_beside_other_names_and_zero_beside_computed_ones(string json, bool isValid) =>
        Assert.Equal(isValid, TypedJson<Ban>.For(KeyspaceJsonExtensions.Web<Ban>()).TryRead(Json(json), out _) is null);

    [Theory]
    [InlineData("{'name':'a'}", 10, true)]
    [InlineData("{'name':'a'}", 9, false)]
    [InlineData("{'name':'a','unitPrice':0}", 10, false)]
    public void A_load_does_not_fit_if_many_rows_all_lack_a_needed_property(string json, int count, bool isRefused) =>
        Assert.All(Contracts<Product>(), contract =>
        {
            var heap = new HeapGuard(new ProcessHeap(), TimeProvider.System);
            var rows = new TableRows<Product>(new(new() { JsonType = contract }), null, heap, (_, reason) => Assert.Fail(reason));

            rows.Apply([.. Enumerable.Range(0, count).Select(i => new Change.Put($"{i}", new(Json(json), default, default)))]);

            Assert.Equal(isRefused, rows.Mismatch?.Contains("Product.UnitPrice", StringComparison.Ordinal) == true);
        });

    [Theory]
    [InlineData("{'unit_price':'10','price_kind':'sale','percent_off':'50'}", typeof(Sale))]
    [InlineData("{'PRICEKIND':'sale','unitPrice':10,'percentOff':50}", typeof(Sale))]
    [InlineData("{'price_kind':'sale','priceKind':'plain','unit_price':10}", typeof(Price))]
    [InlineData("{'unit_price':10,'newer':1}", typeof(Price))]
    [InlineData("{'kind':'sale','unit_price':10,'percent_off':50}", null)]
    [InlineData("{'price_kind':'sale','price-kind':'plain','unit_price':10}", null)]
    public void The_discriminator_matches_like_any_name(string json, Type? expected) => Assert.All(Contracts<Price>(), contract =>
    {
        TypedJson<Price>.For(contract).TryRead(Json(json), out var price);
        Assert.Equal(expected, price?.GetType());
    });

    [Fact]
    public void An_edit_keeps_the_stored_spelling_of_the_discriminator()
    {
        var type = KeyspaceJsonExtensions.Web<Price>();

        var edited = new CheckedEdit<Price>(type).Change(
            Json("{'price_kind':'sale','unit_price':10,'percent_off':50}"), JsonSerializer.SerializeToUtf8Bytes(new Sale(10, 50), type), new(10));

        Assert.Equal(Json("{'price_kind':'plain','unit_price':10}"), edited);
    }

    [Theory]
    [InlineData("0x01")]
    [InlineData("NULL")]
    [InlineData("0x010203040506070809")]
    public void Local_times_and_bytes_that_look_exported_read_back(string base64) => Assert.All(Contracts<Stamp>(), contract =>
    {
        var (time, bytes) = (new DateTime(2026, 7, 4, 8, 30, 0, DateTimeKind.Local), Convert.FromBase64String(base64));

        var json = new CheckedEdit<Stamp>(contract).Create(new(time, bytes, new() { [time] = 1 }));

        Assert.Null(TypedJson<Stamp>.For(contract).TryRead(json, out var read));
        Assert.Equal(bytes, read!.Bytes);
        Assert.All([read.Time, read.ByTime.Keys.Single()], one => Assert.Equal((DateTimeKind.Utc, time.ToUniversalTime()), (one.Kind, one)));
    });

    [Fact]
    public void The_key_of_a_dictionary_needs_a_time_zone_too() => Assert.NotNull(
        TypedJson<Dictionary<DateTimeOffset, int>>.For(KeyspaceJsonExtensions.Web<Dictionary<DateTimeOffset, int>>())
            .TryRead(Json("{'2026-07-04T08:30:00':1}"), out _));

    private static JsonTypeInfo<T>[] Contracts<T>() => [KeyspaceJsonExtensions.Web<T>(), (JsonTypeInfo<T>)ValueJson.Default.GetTypeInfo(typeof(T))!];

    private static byte[] Json(string text) => Encoding.UTF8.GetBytes(text.Replace('\'', '"'));

    private sealed record Product(string Name, decimal UnitPrice, decimal? Discount, Size? Size, bool IsNew = false);

    private sealed record Ban(int Hits, bool IsPermanent)
    {
        public bool IsOften => Hits > 9;
    }

    private readonly record struct Size(int Width);

    [JsonPolymorphic(TypeDiscriminatorPropertyName = "priceKind"), JsonDerivedType(typeof(Price), "plain"), JsonDerivedType(typeof(Sale), "sale")]
    private record Price(decimal UnitPrice);

    private sealed record Sale(decimal UnitPrice, int PercentOff) : Price(UnitPrice);

    private sealed record Stamp(DateTime Time, byte[] Bytes, Dictionary<DateTime, int> ByTime);

    [JsonSerializable(typeof(Product))]
    [JsonSerializable(typeof(Price))]
    [JsonSerializable(typeof(Stamp))]
    private sealed partial class ValueJson : JsonSerializerContext;
}
