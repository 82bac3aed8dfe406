using System.Text;

namespace Quicksilver.Cli.Tests;

/// <summary>Goal: the help shows only defaults that a person would type. Method: the help of commands whose limit is off by default.</summary>
public sealed class HelpDefaultTests
{
    [Theory]
    [InlineData("scan")]
    [InlineData("watch")]
    public async Task Help_shows_no_default_that_stands_for_none(string command)
    {
        using var output = new MemoryStream();
        Assert.Equal(0, await QsCommand.RunAsync([command, "--help"], output, TextWriter.Null));
        Assert.DoesNotMatch(@"default: \d{9}", Encoding.UTF8.GetString(output.ToArray()));
    }
}
