using System.Text;
using System.Text.Json.Serialization;
using Quicksilver.Client;

namespace Quicksilver.Core.Tests;

/// <summary>Goal: a table reads the same values after a move to native AOT. Method: parse by reflection and with a plain generated context.</summary>
public sealed partial class TableParserTests
{
    [Theory]
    [InlineData("""{"origin":"a"}""")]
    [InlineData("""{"Origin":"a"}""")]
    public void A_generated_context_reads_what_reflection_reads(string json)
    {
        var row = new RowContent(new(1), default, default, Encoding.UTF8.GetBytes(json));
        TableOptions<Tenant>[] forms = [new(), new() { JsonType = PlainJson.Default.Tenant }];
        foreach (var options in forms)
        {
            Assert.Null(new TableParser<Tenant>(options).TryParse("shop", row, default, new(), out var tenant));
            Assert.Equal("a", tenant?.Origin);
        }
    }

    private sealed record Tenant(string Origin);

    [JsonSerializable(typeof(Tenant))]
    private sealed partial class PlainJson : JsonSerializerContext;
}
