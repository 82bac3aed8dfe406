using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>Goal: every soak test is in exactly one area. Method: <c>tests/areas.txt</c> is compared with the sources.</summary>
public sealed class SoakAreaTests
{
    private static readonly string[][] s_lines =
    [
        .. File.ReadLines(Repository.PathOf("tests", "areas.txt")).Where(line => line is [not '#', ..])
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)),
    ];

    [Fact]
    public void Every_project_has_one_area_for_the_tests_that_are_not_named()
    {
        var projects = Directory.GetDirectories(Repository.PathOf("tests"), "*.Tests").Select(Path.GetFileName).Append("Simulation");
        Assert.Equal(projects.Order(), s_lines.Where(line => line.Length == 2).Select(line => line[1]).Order());
    }

    [Fact]
    public void Every_project_of_the_product_names_the_areas_that_it_can_break()
    {
        var lines = File.ReadLines(Repository.PathOf("tests", "area-sources.txt")).Where(line => line is [not '#', ..])
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)).ToList();
        var projects = Directory.GetDirectories(Repository.PathOf("src")).Select(path => $"src/{Path.GetFileName(path)}");
        Assert.Empty(projects.Except(lines.Select(line => line[0])));
        Assert.Equal(s_lines.Select(line => line[0]).Distinct().Order(), lines.SelectMany(line => line[1..]).Distinct().Order());
    }

    [Fact]
    public void Every_name_selects_soak_tests_that_no_other_name_selects()
    {
        var names = s_lines.SelectMany(line => line[2..].Select(name => (Project: line[1], Name: name))).ToList();
        Assert.All(names, named =>
        {
            var parts = named.Name.Split('.', '+');
            var files = Directory.GetFiles(Repository.PathOf("tests", named.Project), $"{parts[0]}.cs", SearchOption.AllDirectories);
            var source = File.ReadAllText(Assert.Single(files));
            Assert.Contains("Explicit = true", source, StringComparison.Ordinal);
            Assert.Contains($" {parts[^1]}", source, StringComparison.Ordinal);
            Assert.Single(names, other => other.Project == named.Project && other.Name.StartsWith(named.Name, StringComparison.Ordinal));
        });
    }
}
