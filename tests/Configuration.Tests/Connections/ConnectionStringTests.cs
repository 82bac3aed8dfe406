using Quicksilver.Core;

namespace Quicksilver.Configuration.Tests;

/// <summary>Goal: a connection string has the syntax of ADO.NET, and those of version 0.2 keep their meaning. Method: a table.</summary>
public sealed class ConnectionStringTests
{
    [Theory]
    [InlineData("https://a;Secret=\"x;y\"", "https://a/ x;y")]
    [InlineData("Endpoint='https://a';Secret='x;\"y'", "https://a/ x;\"y")]
    [InlineData(" http://a:1 , HTTP://b/base/ ", "http://a:1/,http://b/base/ ")]
    [InlineData("\"http://a\";; http://b;", "http://a/,http://b/ ")]
    [InlineData("secret = YQ==\n; ENDPOINT = \"https://a\" ;Endpoint=https://b;https://c", "https://a/,https://b/,https://c/ YQ==")]
    [InlineData("Endpoint=https://a\";Secret=\"x", "https://a/ x")]
    public void Parts_are_read(string text, string expected)
    {
        var settings = ConnectionSettings.Parse(text);
        Assert.Equal(expected, $"{string.Join(',', settings.Endpoints.AsEnumerable())} {settings.Secret}");
    }

    [Theory]
    [InlineData("/keys/o'brien a=b.key", "/keys/o'brien a=b.key")]
    [InlineData("C:\\keys\\web.key", "C:\\keys\\web.key")]
    [InlineData("\"/keys/a;b.key\"", "/keys/a;b.key")]
    public void Path_keeps_its_characters(string written, string path) =>
        Assert.Equal(Path.GetFullPath(path), ConnectionSettings.Parse($"https://a;Credentials={written}").Credentials);

    [Theory]
    [InlineData("https://a;Secret=", "Secret is empty")]
    [InlineData("https://a;Credentials=\"\"", "Credentials is empty")]
    [InlineData("https://a;Secret=x;hidden", "double quotes")]
    [InlineData("https://a;Secret='hidden", "double quotes")]
    [InlineData("https://user:hidden@a", "has a user")]
    public void Bad_part_is_rejected_without_quoting_it(string text, string advice)
    {
        var error = Assert.Throws<InvalidOperationException>(() => ConnectionSettings.Parse(text));
        Assert.Contains(advice, error.Message);
        Assert.DoesNotContain("hidden", error.ToString());
    }
}
