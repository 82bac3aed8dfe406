using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>
/// Goal: a test that is renamed does not leave the slow tests unnoticed. Method: <c>tests/slow.txt</c> is compared with the sources.
/// </summary>
public sealed class SlowListTests
{
    [Fact]
    public void Every_name_selects_a_test_that_is_not_a_soak_test()
    {
        var lines = File.ReadLines(Repository.PathOf("tests", "slow.txt")).Where(line => line is [not '#', ..])
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)).ToList();
        Assert.NotEmpty(lines);
        Assert.All(lines, line => Assert.True(Directory.Exists(Repository.PathOf("tests", line[0])), $"{line[0]} is not a project."));
        Assert.All(lines.SelectMany(line => line[1..].Select(name => (Project: line[0], Parts: name.Split('.')))), named =>
        {
            var files = Directory.GetFiles(Repository.PathOf("tests", named.Project), $"{named.Parts[0]}.cs", SearchOption.AllDirectories);
            var method = named.Parts.ElementAtOrDefault(1);
            Assert.Matches($@"\[(Fact|Theory)\](\s+\[.*\])*\s+public (async )?\w+ {method}", File.ReadAllText(Assert.Single(files)));
        });
    }
}
