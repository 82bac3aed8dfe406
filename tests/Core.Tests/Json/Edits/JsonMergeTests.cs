using System.Text.Json.Nodes;

namespace Quicksilver.Core.Tests;

/// <summary>Goal: an edit neither loses nor moves the JSON that its type lacks. Method: a table of edits; the property w is unknown.</summary>
public sealed class JsonMergeTests
{
    private const string Stored = "[{'id':'a','port':1,'w':1},{'id':'b','port':2,'w':2}]";
    private const string Typed = "[{'port':1,'id':'a'},{'port':2,'id':'b'}]";

    [Theory]
    [InlineData(Stored, Typed, "[{'port':9,'id':'a'},{'port':9,'id':'b'}]", "[{'id':'a','port':9,'w':1},{'id':'b','port':9,'w':2}]")]
    [InlineData(Stored, Typed, "[{'port':9,'id':'b'}]", "[{'id':'b','port':9,'w':2}]")]
    [InlineData(Stored, Typed, "[{'port':2,'id':'b'},{'port':2,'id':'a'}]", "[{'id':'b','port':2,'w':2},{'id':'a','port':2,'w':1}]")]
    [InlineData("[{'ID':'a'}]", "[{'id':'a'}]", "[{'id':'c'}]", "[{'id':'c'}]")]
    [InlineData("{'id':'a','Id':'b'}", "{'id':'b'}", "{'id':'c'}", "{'id':'a','Id':'c'}")]
    [InlineData("{'id':'a'}", "{'id':'a'}", "{'kind':'derived','id':'a'}", "{'kind':'derived','id':'a'}")]
    [InlineData("[{'s':'a','number':1,'w':1}]", "[{'s':'a','number':1}]", "[{'s':'b','number':1}]", "[{'s':'b','number':1,'w':1}]")]
    [InlineData("[{'s':'a','byId':1,'w':1}]", "[{'s':'a','byId':1}]", "[{'s':'a','byId':2}]", "[{'s':'a','byId':2,'w':1}]")]
    public void Only_the_difference_is_applied(string stored, string before, string after, string expected) =>
        Assert.Equal(expected, Apply(stored, before, after));

    [Theory]
    [InlineData("[{'port':2,'id':'a'},{'port':1,'id':'b'}]")]
    [InlineData("[{'port':7,'id':'c'},{'port':2,'id':'b'}]")]
    [InlineData("[{'port':1,'id':'c'},{'port':2,'id':'b'}]")]
    public void An_edit_that_would_need_a_guess_is_refused(string after) =>
        Assert.Throws<InvalidOperationException>(() => Apply(Stored, Typed, after));

    private static string Apply(string stored, string before, string after) =>
        JsonMerge.Merge(Json(stored), Json(before), Json(after), JsonShape.Unknown)!.ToJsonString().Replace('"', '\'');

    private static JsonNode? Json(string text) => JsonNode.Parse(text.Replace('\'', '"'));
}
