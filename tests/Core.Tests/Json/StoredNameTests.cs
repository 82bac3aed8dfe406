using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using CsCheck;
using Quicksilver.Client;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: each stored name reaches its property, and an error names that property. Method: tables of values, read by
/// reflection, with a generated context, and with case-sensitive options.
/// </summary>
public sealed partial class StoredNameTests
{
    private static readonly JsonTypeInfo<Product>[] s_contracts =
    [
        KeyspaceJsonExtensions.Web<Product>(),
        ProductJson.Default.Product,
        JsonSerializerOptions.Default.GetTypeInfo<Product>(),
    ];

    [Theory]
    [InlineData("{'unit_price':'4.50'}")]
    [InlineData("{'UNIT-PRICE':4.5}")]
    [InlineData("{' Unit\\u00a0Price' : 4.5}")]
    [InlineData("{'unit_price':'wrong','unitPrice':'4.5','Unit Price':{}}")]
    [InlineData("{'UnitPrice':4.5,'unit_price':1}")]
    [InlineData("{'unit_price':1,'unit_price':4.5}")]
    public void A_name_matches_whatever_its_case_and_separators(string json) =>
        Assert.All(s_contracts, contract => Assert.Equal(4.5m, Read(json, contract).UnitPrice));

    [Theory]
    [InlineData("{'qty':'2','QTY':'x'}")]
    [InlineData("{'QTY':'x' , 'Qty':[1], 'qty':2,'qTY':3,'qtY':4}")]
    [InlineData("{'qty':2,'_unit_price':{}}")]
    [InlineData("{'stock':1,'Qty':2}")]
    public void The_exact_name_that_the_application_has_chosen_wins(string json) =>
        Assert.All(s_contracts, contract => Assert.Equal(2, Read(json, contract).Stock));

    [Fact]
    public void Nested_and_derived_objects_match_and_keys_stay_exact() => Assert.All(s_contracts, contract =>
    {
        var product = Read("{'by_shop':{'a_b':[{'$type':'sale','is_open':'t','per_cent':'5'}],'AB':[]},'own_flag':'0'}", contract);

        Assert.Equal(["a_b", "AB"], product.ByShop!.Keys);
        Assert.Equal(new Sale(5) { IsOpen = true }, product.ByShop["a_b"][0]);
        Assert.True(product.OwnFlag);
    });

    [Fact]
    public void Properties_with_similar_names_and_extension_data_keep_their_values()
    {
        var twins = Read("{'id':1,'ID':2,'_id':3,'other_name':'t'}", ProductJson.Default.Twins);

        Assert.Equal((1, 2, 3, "t"), (twins.Lower, twins.Upper, twins.Marked, twins.Rest!["other_name"].GetString()));
    }

    [Theory]
    [InlineData("{'unit_price':1,'unit-price':2}", "both 'unit_price' and 'unit-price' fit the property UnitPrice")]
    [InlineData("{'qty':'1',\n'unit_price':'secret'}", "property UnitPrice must be a valid Decimal, such as 1234.5")]
    [InlineData("{'unit_price':{'secret':1}}", "property UnitPrice must be a valid Decimal, such as 1234.5")]
    [InlineData("{'unit_price':''}", "property UnitPrice has no value, and its type Decimal is not nullable")]
    [InlineData("{'by_shop':{'secret':[{}]}}", "it lacks the required property ByShop[][].IsOpen, of type Boolean")]
    [InlineData("{'by_shop':{'secret':[{'is_open':7}]}}", "property ByShop[][].IsOpen must be a valid Boolean, such as true, f or 1")]
    [InlineData("{'unit_price':1,secret}", "see line 1, byte 17")]
    [InlineData("['secret']", "it must be a valid Product")]
    [InlineData("", "it is empty")]
    public void An_error_names_the_property_and_its_type(string json, string expected) => Assert.All(s_contracts, contract =>
        Assert.Equal($"is not JSON of type Product: {expected}.", TypedJson<Product>.For(contract).TryRead(Json(json), out _)?.Message));

    [Fact]
    public void A_row_that_counts_as_plain_needs_no_rewriting()
    {
        string[] values = ["1", "0", "-1.0", "7.0", "1e2", "true", "null", "'t'", "'a,}'", @"'\','", "''", "'{1}'", "['1.0']", " 1"];
        var contract = KeyspaceJsonExtensions.Web<Plain>();
        var plain = 0;
        string[] names = ["item1", "item2", "item3", "item4", "item5", "ITEM1", "item_2", "other"];
        Gen.Int[0, names.Length - 1].Select(Gen.Int[0, values.Length - 1]).Array[1, 3].Sample(
            fields =>
            {
                var json = Json($"{{{string.Join(',', fields.Select(field => $"'{names[field.Item1]}':{values[field.Item2]}"))}}}");
                var shape = new ShapeBuilder(contract.Options).Build(contract);
                using var normalizer = new JsonNormalizer(json, contract.Options, census: null);
                var normalized = normalizer.Run(shape).ToArray();
                if (PlainRow.Is(json, shape.Members!, census: null))
                {
                    plain++;
                    Assert.Equal(json, normalized);
                }
            },
            iter: 3_000, threads: 1);
        Assert.NotEqual(0, plain);
    }

    private static T Read<T>(string json, JsonTypeInfo<T> contract)
    {
        Assert.Null(TypedJson<T>.For(contract).TryRead(Json(json), out var value));
        return value!;
    }

    private static byte[] Json(string text) => Encoding.UTF8.GetBytes(text.Replace('\'', '"'));

    private sealed record Product(
        Dictionary<string, Offer[]>? ByShop, [property: JsonConverter(typeof(ZeroIsTrue))] bool? OwnFlag,
        decimal UnitPrice = 0, [property: JsonPropertyName("qty")] int Stock = 0);

    [JsonDerivedType(typeof(Sale), "sale")]
    private record Offer
    {
        public required bool IsOpen { get; init; }
    }

    private sealed record Plain(string? Item1, int? Item2, decimal Item3 = 0, bool Item4 = false, int[]? Item5 = null);

    private sealed record Sale(int PerCent) : Offer;

    private sealed record Twins(
        [property: JsonPropertyName("id")] int Lower, [property: JsonPropertyName("ID")] int Upper,
        [property: JsonPropertyName("_id")] int Marked)
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; set; }
    }

    private sealed class ZeroIsTrue : JsonConverter<bool>
    {
        public override bool Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => reader.GetString() == "0";

        public override void Write(Utf8JsonWriter writer, bool value, JsonSerializerOptions options) => writer.WriteStringValue(value ? "0" : "1");
    }

    [JsonSerializable(typeof(Product))]
    [JsonSerializable(typeof(Twins))]
    private sealed partial class ProductJson : JsonSerializerContext;
}
