using System.Text;

namespace Quicksilver.Model.Tests;

/// <summary>
/// Goal: from feature level 4 on the guard accepts the schemas that people have, evaluates them exactly in bounded time and stack, and names all that it
/// does not support. Method: schemas and values with the answer written down, most of them of a kind that <see cref="SchemaPropertyTests"/> does not draw.
/// </summary>
public sealed class FullSchemaTests
{
    private const string Draft4 = "\"$schema\":\"http://json-schema.org/draft-04/schema#\"";
    private const string Draft7 = "\"$schema\":\"http://json-schema.org/draft-07/schema#\"";
    private const string Draft2019 = "\"$schema\":\"https://json-schema.org/draft/2019-09/schema\"";
    private const string Draft2020 = "\"$schema\":\"https://json-schema.org/draft/2020-12/schema\"";

    private static IValueSchema Read(string schema)
    {
        Assert.True(FullSchema.TryParse(schema, out var read, out var problem), problem);
        return read;
    }

    private static string? Match(string schema, string value)
    {
        var work = Limits.MaxGuardWork;
        var problem = Read(schema).ProblemOf(Encoding.UTF8.GetBytes(value), ref work);
        return work < 0 ? "too much work" : problem;
    }

    private static string Refusal(string schema)
    {
        Assert.False(FullSchema.TryParse(schema, out _, out var problem));
        return problem;
    }

    private static string Many(int count, Func<int, string> item) => string.Join(',', Enumerable.Range(0, count).Select(item));

    [Theory]
    [InlineData("""{"type":"boolean","markdownDescription":"*on*","x-team":{"type":1},"id":"flag"}""", "false", "0")]
    [InlineData("""{"uniqueItems":true}""", """["a","b",1,"1",[1],{"a":1},0,false]""", """["a","\u0061"]""")]
    [InlineData("""{"uniqueItems":true}""", """[["a","b"],["ab"],9007199254740992,9007199254740993]""", """[{"a":1,"b":[10]},{"b":[1e1],"a":1.0}]""")]
    [InlineData("""{"propertyNames":{"maxLength":3}}""", """{"\u0061bc":1}""", """{"abcd":1}""")]
    [InlineData("""{"enum":["none",[],{"a":[0]}]}""", """{"a":[-0.0]}""", "[0]")]
    [InlineData("""{"enum":[1,2],"const":3}""", null, "3")]
    [InlineData("""{"$ref":"#/$defs/Set%3C%C3%A4%3E","$defs":{"Set<\u00e4>":{"type":"array"}}}""", "[]", "1")]
    [InlineData("""{"$ref":"#/components/a","components":{"a":{"type":"array"}}}""", "[]", "1")]
    [InlineData("""{"$ref":"#n","$defs":{"a":{"$anchor":"n","type":"array"}},"const":[]}""", "[]", "[1]")]
    [InlineData("""{"$id":"https://shop.test/a/b.json","$ref":"../c/d.json","$defs":{"a":false,"d":{"$id":"/c/d.json","$ref":"#/$defs/a","$defs":{"a":{"type":"array"}}}}}""", "[]", "1")]
    [InlineData("""{"multipleOf":0.01}""", "19.99", "19.999")]
    [InlineData("""{"multipleOf":7}""", "7e400", "1e400")]
    [InlineData("""{"maximum":9007199254740992}""", "9007199254740992", "9007199254740993")]
    [InlineData("""{"minimum":-1.25,"exclusiveMinimum":-2}""", "-125e-2", "-1.251")]
    [InlineData("""{"type":"integer"}""", "1.5e400", "1e-400")]
    [InlineData("""{"pattern":"^[\\w-.]+\\_{x}]\\u{1F600}\\ud83d\\ude00\\cJ$"}""", "\"a-._{x}]\ud83d\ude00\ud83d\ude00\\n\"", "\"a,_{x}]\ud83d\ude00\ud83d\ude00\\n\"")]
    [InlineData("{" + Draft4 + ""","minimum":1,"exclusiveMinimum":true}""", "1.1", "1")]
    [InlineData("{" + Draft4 + ""","items":{"$ref":"#n"},"definitions":{"a":{"id":"#n","const":1}}}""", "[1]", "[2]")]
    [InlineData("{" + Draft2019 + ""","contains":true,"items":[true],"unevaluatedItems":false}""", "[1]", "[1,2]")]
    [InlineData("{" + Draft2020 + ""","contains":{"const":2},"prefixItems":[true],"unevaluatedItems":false}""", "[1,2]", "[1,2,3]")]
    public void A_schema_permits_the_first_value_and_refuses_the_second(string schema, string? good, string bad)
    {
        Assert.IsType<FullSchema>(Read(schema));
        Assert.Null(good is null ? null : Match(schema, good));
        Assert.StartsWith("breaks the schema", Match(schema, bad), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Draft7 + ",", "$defs", false)]
    [InlineData(Draft2020 + ",", "definitions", true)]
    [InlineData("", "$defs", true)]
    [InlineData("", "definitions", false)]
    public void Keywords_beside_a_reference_are_checked_or_reported_as_ignored(string draft, string definitions, bool isChecked)
    {
        var schema = "{" + draft + """ "DEFS":{"a":true},"items":{"$ref":"#/DEFS/a","title":"t","maximum":1}}""".Replace("DEFS", definitions, StringComparison.Ordinal);
        Assert.Equal(isChecked, Match(schema, "[2]") is not null);
        Assert.Equal(isChecked, ((FullSchema)Read(schema)).Ignored?.EndsWith("(at #/items/maximum)", StringComparison.Ordinal) != true);
    }

    [Fact]
    public void A_misspelt_keyword_is_reported_as_ignored() =>
        Assert.Equal("unknown keywords check nothing (at #/requried)", ((FullSchema)Read("""{"requried":["a"],"x-a":1,"format":"uri"}""")).Ignored);

    [Fact]
    public void A_refusal_lists_all_that_is_not_supported_with_its_place() => Assert.Equal(
        "'required' in the schema must be a list of names (at #/required); "
        + "'$dynamicRef' in the schema is not supported: use '$ref' (at #/properties/a~1b/$dynamicRef, #/items/$dynamicRef); "
        + "the pattern '\\p{L}' in the schema has '\\p', which is not supported (at #/properties/c/pattern); "
        + "'other.json' is another document, which the hub does not download: copy it into '$defs' (at #/properties/c/$ref); "
        + "a schema must be an object, true or false (at #/properties/d)",
        Refusal("""{"required":true,"properties":{"a/b":{"$dynamicRef":"#m"},"c":{"pattern":"\\p{L}","$ref":"other.json#/a"},"d":1},"items":{"$dynamicRef":"#m"}}"""));

    [Theory]
    [InlineData("""{"$schema":"https://shop.test/meta"}""", "the meta-schema 'https://shop.test/meta' is not supported")]
    [InlineData("""{"$ref":"#n"}""", "the schema has no '#n'")]
    [InlineData("""{"$ref":"#n","$defs":{"a":{"$anchor":"n"},"b":{"$anchor":"n"}}}""", "two schemas have the name '#n'")]
    [InlineData("""{"dependentSchemas":{"a":{"$ref":"#"}}}""", "the schema leads to itself")]
    [InlineData("""{"multipleOf":0}""", "must be above 0")]
    [InlineData("""{"pattern":"(a)\\1"}""", "has '\\1', which is not supported")]
    [InlineData("""{"pattern":"(?i)a"}""", "has flags")]
    [InlineData("""{"pattern":"a{,2}"}""", "wrong number of repetitions")]
    [InlineData("""{"pattern":"a{4000}"}""", "more than 4000 steps")]
    [InlineData("""{"const":"\ud83d"}""", "the schema is not JSON")]
    public void A_schema_that_cannot_be_checked_is_refused(string schema, string expected) => Assert.Contains(expected, Refusal(schema), StringComparison.Ordinal);

    [Theory]
    [InlineData("""{"items":{"$id":"item.json","$ref":"#/$defs/a"},"$defs":{"a":{"const":1}}}""")]
    [InlineData("""{"allOf":[{"items":{"const":1}}],"allOf":[true]}""")]
    public void A_schema_that_only_level_3_understands_keeps_its_meaning(string schema) => Assert.Equal((true, false), (Match(schema, "[1]") is null, Match(schema, "[2]") is null));

    [Fact]
    public void Reading_a_schema_is_bounded()
    {
        Assert.Contains("too many repetitions", Refusal($$"""{"allOf":[{{Many(100, i => $$"""{"pattern":"(a{3000}){0}{{i}}"}""")}}]}"""), StringComparison.Ordinal);
        Assert.Contains("steps together", Refusal($$"""{"allOf":[{{Many(10, i => $$"""{"pattern":"a{3000}{{i}}"}""")}}]}"""), StringComparison.Ordinal);
        Assert.InRange(Refusal($$"""{"allOf":[{{Many(5_000, _ => "1")}}]}""").Length, 1_000, 5_000);
        Assert.Contains("more than 40000 JSON values", Refusal($$"""{"allOf":[{{Many(39_999, _ => "{}")}}]}"""), StringComparison.Ordinal);
        var chain = Many(5_000, i => $$"""{"$ref":"#/anyOf/{{i + 1}}"}""");
        Assert.Contains("more than 64 schemas within each other", Refusal($$"""{"anyOf":[{{chain}},true]}"""), StringComparison.Ordinal);
    }

    [Fact]
    public void A_large_set_is_checked_within_the_work_of_one_entry() =>
        Assert.Equal("breaks the schema at /100000: must differ from item 7", Match("""{"uniqueItems":true}""", $"[{Many(100_000, i => $"{i}")},7.0]"));

    [Theory]
    [InlineData("""{"uniqueItems":true}""")]
    [InlineData("""{"const":[1]}""")]
    [InlineData("""{"contains":false,"minContains":0}""")]
    [InlineData("""{"unevaluatedItems":true}""")]
    [InlineData("""{"prefixItems":[{"pattern":"(?=a)b"}]}""")]
    [InlineData("""{"prefixItems":[true,{"multipleOf":7}]}""")]
    public void Repeated_checks_use_up_the_work(string part)
    {
        var value = $"[\"{new string('a', 1_000)}\",{new string('1', 1_000)},{Many(1_000, i => $"{i}")}]";
        var work = 20_000;
        Read($$"""{"allOf":[{{Many(100, _ => $$"""{"if":{{part}}}""")}}]}""").ProblemOf(Encoding.UTF8.GetBytes(value), ref work);
        Assert.InRange(work, -10_000, -1);
    }

    /// <summary>Apply runs on any thread, and a stack overflow would end every member.</summary>
    [Theory]
    [InlineData("""{"anyOf":[""", "]}")]
    [InlineData("""{"dependentSchemas":{"a":""", "}}")]
    public void The_deepest_check_fits_on_a_small_stack(string open, string close)
    {
        var schema = string.Concat(Enumerable.Repeat(open, 14)) + """{"patternProperties":{"a|b{3900}":{"$ref":"#"}}}""" + string.Concat(Enumerable.Repeat(close, 14));
        string? found = null;
        var thread = new Thread(() => found = Match(schema, string.Concat(Enumerable.Repeat("""{"a":""", 64)) + "1" + new string('}', 64)), 1 << 20);
        thread.Start();
        thread.Join();
        Assert.Contains("schemas within each other", found, StringComparison.Ordinal);
    }
}
