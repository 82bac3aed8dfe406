using System.Text;

namespace Quicksilver.Dashboard.Tests;

/// <summary>Goal: no value makes a list of keys fail, or its answer unbounded. Method: values at and beyond each limit.</summary>
public sealed class JsonRowTests
{
    [Theory]
    [InlineData("")]
    [InlineData("[1]")]
    [InlineData("/* list */ [1]")]
    [InlineData("""{"a":""")]
    [InlineData("""{"a":1} {"a":2}""")]
    [InlineData("""{"a":1,"a":2}""")]
    [InlineData("""{"a":"\ud800"}""")]
    [InlineData("""{"\ud800":1}""")]
    [InlineData("{\"a\":[\"\u00ff\"]}")]
    public void A_value_that_is_not_one_valid_object_has_no_fields(string bytes) =>
        Assert.Null(JsonRow.Read(Encoding.Latin1.GetBytes(bytes)));

    [Fact]
    public void A_large_object_is_truncated_between_characters_and_counts_its_omitted_fields()
    {
        var start = new string('x', JsonRow.MaxLength - 1);
        var members = string.Join(',', Enumerable.Range(0, JsonRow.MaxFields + 2).Select(i => $"\"f{i}\":\"{start}\U0001F600\""));

        var row = JsonRow.Read(Encoding.UTF8.GetBytes($"{{\"{start}-too-long\":1,{members}}}"))!;

        Assert.Equal((JsonRow.MaxFields, 3), (row.Fields.Count, row.Omitted));
        Assert.Equal(new("f0", "string", $"{start}…"), row.Fields[0]);
    }
}
