using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Model.Tests;

/// <summary>
/// Goal: what a guard makes of a value never changes, whatever the framework does: members of different builds must agree. Method: rows that go round, and
/// values at the edges of what JSON and schemas are, with the answer written down.
/// </summary>
public sealed class GuardRuleTests
{
    private static string? Judge(string row, ReadOnlySpan<byte> value)
    {
        Assert.True(GuardRule.TryParse(Encoding.UTF8.GetBytes(row), out var rule, out var problem), problem);
        var work = 1_000_000;
        var breach = rule.Judge(value, ref work);
        Assert.InRange(work, 0, 1_000_000);
        Assert.Equal(breach?.Kind, GuardRule.OfStored(Encoding.UTF8.GetBytes(row), FeatureLevels.FullSchemas - 1)!.Judge(value, ref work)?.Kind);
        return breach?.Text;
    }

    private static string? Match(string schema, string value) => Judge($"schema {schema}\n", Encoding.UTF8.GetBytes(value));

    [Fact]
    public void A_row_goes_round_and_one_that_is_none_is_refused()
    {
        const string Row = "not-empty\nsize-change 10\ndeletes 100\ndeletes 5%\njson\nschema {\"type\":\"object\"}\n";
        Assert.True(GuardRule.TryParse(Encoding.UTF8.GetBytes(Row), out var rule, out _));
        Assert.Equal(Row, rule.ToString());
        Assert.Equal("not-empty size-change deletes json schema", GuardRule.WordsOf((GuardKind)31));
        foreach (var bad in new[] { "empty", "not-empty yes", "size-change 1", "deletes 0", "deletes 0%", "deletes 100%", "deletes -1", "json5", "schema", "schema [1]", "schema {\"type\":\"text\"}", "jsön", new string('\n', GuardRule.MaxBytes + 1) })
        {
            Assert.False(GuardRule.TryParse(Encoding.UTF8.GetBytes(bad), out _, out var problem), bad);
            Assert.False(string.IsNullOrEmpty(problem));
        }
    }

    [Theory]
    [InlineData(0, 0, false)]
    [InlineData(1, 1_000, false)]
    [InlineData(1, 1_001, true)]
    [InlineData(1_000, 0, false)]
    [InlineData(1_001, 0, true)]
    [InlineData(200, 2_000, false)]
    [InlineData(200, 2_001, true)]
    [InlineData(1_048_576, 104_857, true)]
    public void Sizes_are_compared_from_100_bytes_on(int before, int now, bool expected) => Assert.Equal(expected, new GuardRule { SizeChange = 10 }.IsTooMuch(before, now));

    [Theory]
    [InlineData(1, 1, false)]
    [InlineData(2, 39, true)]
    [InlineData(2, 40, false)]
    [InlineData(5_000, 1_000_000, false)]
    [InlineData(5_001, 1_000_000, true)]
    public void A_share_is_one_of_at_most_100_000_keys_and_one_key_may_always_go(int deleted, int keys, bool expected) =>
        Assert.Equal(expected, new GuardRule { DeletedPercent = 5 }.IsTooLargeShare(deleted, keys));

    [Theory]
    [InlineData("{}", true)]
    [InlineData(" [1, 2.5e-3, \"a\\u00e4\\n\", null, true] \r\n\t", true)]
    [InlineData("\"\\ud83d\\ude00\"", true)]
    [InlineData("-0", true)]
    [InlineData("1e999", true)]
    [InlineData("{\"a\":1,\"a\":2}", true)]
    [InlineData("", false)]
    [InlineData(" ", false)]
    [InlineData("\uFEFF{}", false)]
    [InlineData("{} {}", false)]
    [InlineData("[1,]", false)]
    [InlineData("{'a':1}", false)]
    [InlineData("[1] // one", false)]
    [InlineData("01", false)]
    [InlineData("+1", false)]
    [InlineData(".5", false)]
    [InlineData("1.", false)]
    [InlineData("NaN", false)]
    [InlineData("True", false)]
    [InlineData("\"a\nb\"", false)]
    [InlineData("\"\\x41\"", false)]
    [InlineData("\"\\ud83d\"", false)]
    [InlineData("\"\\ude00\\ud83d\"", false)]
    [InlineData("{\"\\ud83d\":1}", false)]
    [InlineData("{\"a\":1", false)]
    public void Json_is_what_the_standard_says_and_no_build_changes_that(string value, bool expected) =>
        Assert.Equal(expected, Judge("json\n", Encoding.UTF8.GetBytes(value)) is null);

    [Fact]
    public void Json_is_utf8_and_at_most_64_levels_deep()
    {
        Assert.Null(Judge("json\n", Encoding.UTF8.GetBytes(new string('[', 64) + new string(']', 64))));
        Assert.NotNull(Judge("json\n", Encoding.UTF8.GetBytes(new string('[', 65) + new string(']', 65))));
        Assert.NotNull(Judge("json\n", [(byte)'"', 0xff, (byte)'"']));
        Assert.NotNull(Judge("json\n", [(byte)'"', 0xed, 0xa0, 0x80, (byte)'"']));
    }

    [Theory]
    [InlineData("""{"type":"integer"}""", "1.0", "1.5")]
    [InlineData("""{"type":["string","null"]}""", "null", "1")]
    [InlineData("""{"enum":["a",1,true,null]}""", "1.0", "false")]
    [InlineData("""{"const":"\u00e4"}""", "\"\\u00e4\"", "\"a\"")]
    [InlineData("""{"minimum":1,"maximum":2}""", "2", "2.0000001")]
    [InlineData("""{"exclusiveMinimum":1}""", "1e999", "1")]
    [InlineData("""{"maxLength":1}""", "\"\\ud83d\\ude00\"", "\"ab\"")]
    [InlineData("""{"minLength":2}""", "\"ää\"", "\"ä\"")]
    [InlineData("""{"items":{"type":"number"},"maxItems":2}""", "[1,2]", "[1,\"2\"]")]
    [InlineData("""{"items":{"type":"number"},"maxItems":2}""", "{}", "[1,2,3]")]
    [InlineData("""{"required":["a"],"properties":{"a":{"type":"string"}}}""", """{"b":[{}],"\u0061":"x"}""", """{"b":1}""")]
    [InlineData("""{"properties":{"a":{}},"additionalProperties":false}""", """{"a":{"b":[1]}}""", """{"a":1,"b":2}""")]
    [InlineData("""{"anyOf":[{"type":"string"},{"minimum":5}]}""", "5", "4")]
    [InlineData("""{"oneOf":[{"minimum":1},{"minimum":5}]}""", "4", "6")]
    [InlineData("""{"not":{"const":0}}""", "1", "0")]
    [InlineData("""{"$defs":{"n":{"type":"object","properties":{"next":{"$ref":"#/$defs/n"}}}},"$ref":"#/$defs/n"}""", """{"next":{"next":{}}}""", """{"next":{"next":1}}""")]
    [InlineData("""{"properties":{"a":{"type":"string"},"b~/":{"$ref":"#/properties/a"},"c":{"$ref":"#/properties/b~0~1"}}}""", """{"c":"x"}""", """{"c":1}""")]
    [InlineData("""{"patternProperties":{"^a":{"type":"string"},"b$":{"minLength":2}},"additionalProperties":false}""", """{"ab":"xy","\u0061":"x"}""", """{"ab":"x"}""")]
    [InlineData("""{"patternProperties":{"^a":{"type":"string"}},"additionalProperties":false}""", "{}", """{"ba":"x"}""")]
    [InlineData("""{"minProperties":1,"maxProperties":2}""", """{"a":1}""", "{}")]
    [InlineData("""{"if":{"const":1},"then":false,"else":{"type":"integer"}}""", "2", "1")]
    [InlineData("""{"if":{"const":1},"then":{"type":"integer"},"else":{"maximum":1}}""", "1", "2")]
    [InlineData("false", null, "1")]
    [InlineData("""{"title":"t","format":"email","description":"d"}""", "\"no address\"", null)]
    public void A_schema_permits_the_first_and_refuses_the_second(string schema, string? good, string? bad)
    {
        Assert.Null(good is null ? null : Match(schema, good));
        Assert.True(bad is null || Match(schema, bad) is not null);
    }

    [Fact]
    public void A_refusal_says_where_and_what() => Assert.Equal(
        "breaks the schema at /shops/1/open: must be boolean",
        Match("""{"properties":{"shops":{"items":{"properties":{"open":{"type":"boolean"}}}}}}""", """{"shops":[{"open":true},{"open":"yes"}]}"""));

    [Fact]
    public void A_refusal_is_short_however_long_a_name_is() =>
        Assert.InRange(Match("""{"additionalProperties":false}""", $$"""{"{{new string('n', 100_000)}}":1}""")!.Length, 50, 300);

    [Theory]
    [InlineData("""{"uniqueItems":true}""", "'uniqueItems' in the schema is not supported")]
    [InlineData("""{"$ref":"https://example.com/schema"}""", "the schema has no 'https://example.com/schema'")]
    [InlineData("""{"$ref":"#name"}""", "the schema leads to '#name'")]
    [InlineData("""{"$ref":"#/$defs/n"}""", "the schema has no '#/$defs/n'")]
    [InlineData("""{"$ref":"#"}""", "the schema leads to itself")]
    [InlineData("""{"properties":{"a":{"anyOf":[{"type":"null"},{"$ref":"#/properties/a"}]}}}""", "the schema leads to itself")]
    [InlineData("""{"enum":[{}]}""", "'enum' and 'const'")]
    [InlineData("""{"minimum":1,"exclusiveMinimum":1}""", "either a limit or an exclusive one")]
    [InlineData("""{"const":"\ud83d"}""", "the schema is not JSON")]
    [InlineData("{", "the schema is not JSON")]
    public void A_schema_that_would_not_be_kept_is_refused(string schema, string expected)
    {
        Assert.False(JsonSchema.TryParse(schema, out _, out var problem));
        Assert.Contains(expected, problem, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a", new[] { "a", "xay" }, new[] { "", "b" })]
    [InlineData("^a$", new[] { "a" }, new[] { "aa", "a\n", "ba" })]
    [InlineData("^(a|bc|)$", new[] { "", "a", "bc" }, new[] { "abc" })]
    [InlineData("^(?:ab*c+?)?d{2}$", new[] { "dd", "accdd", "abbcdd" }, new[] { "abdd" })]
    [InlineData("^x{2,3}$", new[] { "xx", "xxx" }, new[] { "x", "xxxx" })]
    [InlineData("^x{2,}y{0}$", new[] { "xx", "xxxxxx" }, new[] { "x", "xxy" })]
    [InlineData("^[^a-c-]+[-x]$", new[] { "dx", "d-" }, new[] { "-x", "ax" })]
    [InlineData("^\\d+\\.\\d+(-[\\w.]+)?$", new[] { "1.0", "1.0-rc.1" }, new[] { "1.0-", "1,0" })]
    [InlineData("[\\s\\S]\\W", new[] { "a b", "a\u00a0" }, new[] { "ab", " a" })]
    [InlineData("^.$", new[] { "\ud83d\ude00", "ä", "\\ud83d\\ude00" }, new[] { "\\n", "ab" })]
    [InlineData("^(a*)*b$", new[] { "b", "aab" }, new[] { "a", "" })]
    [InlineData("\\u00e4\\x41\\/\\-", new[] { "äA/-" }, new[] { "A/-" })]
    [InlineData("^[]|b$", new[] { "ab", "b" }, new[] { "a", "]" })]
    [InlineData("a^|$b|^$", new[] { "" }, new[] { "a", "b" })]
    public void A_pattern_is_found_where_the_standard_says(string pattern, string[] found, string[] others)
    {
        var read = PatternReader.Read(pattern);
        Assert.All(found.Concat(others), text =>
        {
            var work = 10_000;
            Assert.Equal(found.Contains(text), read.IsFoundIn(Encoding.UTF8.GetBytes(text), ref work));
            Assert.InRange(work, 1, 10_000);
        });
    }

    [Theory]
    [InlineData("(")]
    [InlineData(")")]
    [InlineData("[a")]
    [InlineData("[b-a]")]
    [InlineData("[\\d-a]")]
    [InlineData("*a")]
    [InlineData("a{2,1}")]
    [InlineData("a{,2}")]
    [InlineData("a{1001}")]
    [InlineData("(a{40}){40}")]
    [InlineData("a{99999999999}")]
    [InlineData("(?=a)")]
    [InlineData("(?<name>a)")]
    [InlineData("\\bword")]
    [InlineData("(a)\\1")]
    [InlineData("\\p{L}")]
    [InlineData("\\u12")]
    [InlineData("\\ud83d")]
    [InlineData("a\\")]
    public void A_pattern_that_is_none_or_looks_around_is_refused(string pattern) => Assert.Throws<FormatException>(() => PatternReader.Read(pattern));

    [Fact]
    public void A_pattern_that_keeps_others_busy_for_ever_is_done_at_once()
    {
        var work = 100_000;
        Assert.False(PatternReader.Read("^(a+)+$").IsFoundIn(Encoding.ASCII.GetBytes($"{new string('a', 5_000)}b"), ref work));
        Assert.True(work > 0);
        Assert.Throws<FormatException>(() => PatternReader.Read(new string('(', 10_000)));
    }

    [Theory]
    [InlineData("""{"properties":{"next":{"anyOf":[{"$ref":"#"},{"type":"null"}]}},"required":["next"],"type":"object"}""", """{"next":""", "}")]
    [InlineData("""{"$defs":{"list":{"oneOf":[{"type":"null"},{"allOf":[{"$ref":"#/$defs/filled"}]}]},"filled":{"type":"array","items":{"$ref":"#/$defs/list"}}},"$ref":"#/$defs/list"}""", "[", "]")]
    public void A_schema_that_leads_to_itself_in_the_value_takes_64_levels(string schema, string open, string close)
    {
        string Nested(string inner) => string.Concat(Enumerable.Repeat(open, 64)) + inner + string.Concat(Enumerable.Repeat(close, 64));
        Assert.Null(Match(schema, Nested("null")));
        Assert.NotNull(Match(schema, Nested("1")));
    }

    /// <summary>At apply, on the stack of whatever thread that is: where it ended, the whole hub would.</summary>
    [Fact]
    public void The_deepest_look_fits_on_a_small_stack()
    {
        var deep = string.Concat(Enumerable.Repeat("""{"anyOf":[""", 14)) + """{"patternProperties":{"a":{"$ref":"#"}}}""" + string.Concat(Enumerable.Repeat("]}", 14));
        var value = Encoding.UTF8.GetBytes(string.Concat(Enumerable.Repeat("""{"a":""", 64)) + "1" + new string('}', 64));
        Assert.True(JsonSchema.TryParse(deep, out var schema, out _));
        string? found = null;
        var work = 1_000_000;
        var thread = new Thread(() => found = schema.ProblemOf(value, ref work), 1 << 20);
        thread.Start();
        thread.Join();
        Assert.Contains("schemas within each other", found, StringComparison.Ordinal);
    }

    /// <summary>A schema that looks at each value twice on each level: 2^30 looks.</summary>
    [Theory]
    [InlineData("""{"anyOf":[{"items":{"$ref":"#"},"minItems":2},{"items":{"$ref":"#"}}]}""", "[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[1]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]")]
    public void Work_that_would_not_end_ends(string schema, string value)
    {
        Assert.True(JsonSchema.TryParse(schema, out var parsed, out _));
        var work = 100_000;
        parsed.ProblemOf(Encoding.UTF8.GetBytes(value), ref work);
        Assert.True(work < 0);
    }

    /// <summary>What each schema reads anew, and what is compared with many letters, kept the hub busy for minutes and counted as a few steps.</summary>
    [Fact]
    public void Work_is_counted_by_the_bytes_that_are_read_and_the_letters_that_are_compared()
    {
        var many = $$"""{"allOf":[{{string.Join(',', Enumerable.Repeat("{}", 1_000))}}]}""";
        var text = new string('1', 100_000);
        foreach (var (schema, value) in new[]
        {
            (many, text), (many, $"[\"{text}\"]"), (many, $"[{new string(' ', 100_000)}]"), (many, $$"""{"{{text}}":1}"""),
            ($$"""{"pattern":"[{{new string('a', 60_000)}}]"}""", $"\"{text}\""),
        })
        {
            Assert.True(JsonSchema.TryParse(schema, out var parsed, out _));
            var work = 1_000_000;
            parsed.ProblemOf(Encoding.UTF8.GetBytes(value), ref work);
            Assert.True(work < 0, $"{schema[..20]} {value[..5]}: {work}");
        }
    }

    /// <summary>A row of 64 KiB took 60 MB of each hub member.</summary>
    [Fact]
    public void The_patterns_of_a_schema_have_a_limit_together()
    {
        static string Schema(int count) => $$"""{"allOf":[{{string.Join(',', Enumerable.Repeat("""{"pattern":"a{990}"}""", count))}}]}""";
        Assert.True(JsonSchema.TryParse(Schema(20), out _, out _));
        Assert.False(JsonSchema.TryParse(Schema(21), out _, out var problem));
        Assert.Contains("more than 20000 steps together", problem, StringComparison.Ordinal);
    }
}
