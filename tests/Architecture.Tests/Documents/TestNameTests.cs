using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests.Documents;

/// <summary>
/// Goal: what a document says of tests is so. Method: names of tests between backticks, compared with the sources of the tests; the guarantees
/// of the manual, each with a row that names the tests that prove it.
/// </summary>
public sealed partial class TestNameTests
{
    [Fact]
    public void Every_test_that_a_document_names_exists()
    {
        var named =
            from document in Document.All
            from quoted in document.Quoted()
            where TestNames.IsName(quoted.Text)
            select (Place: $"{document.Path}:{quoted.Number}", Name: quoted.Text);
        var all = named.ToList();
        Assert.NotEmpty(all);
        var missing = all.Where(test => !TestNames.Exists(test.Name)).Select(test => $"{test.Place} names {test.Name}, which is not a test").ToList();
        Assert.True(missing.Count == 0, string.Join('\n', missing));
    }

    [Fact]
    public void Every_guarantee_of_the_manual_names_tests_that_prove_it()
    {
        // A guarantee is a paragraph that begins with its name: **Durability.** Text.
        var promised = Document.Read("docs/consistency.md").Prose().Select(line => Guarantee().Match(line.Text)).Where(match => match.Success).Select(match => match.Groups[1].Value).ToList();
        Assert.NotEmpty(promised);
        var tables = Document.All.SelectMany(document => document.Tables()).Where(table => table.Header[^1] == "proved by").ToList();
        var rows = tables.SelectMany(table => table.Rows).ToLookup(row => row[0], row => row[^1]);
        Assert.All(promised, name => Assert.True(rows.Contains(name), $"no table 'guarantee | proved by' has a row for '{name}'"));
        Assert.All(tables, table => Assert.All(table.Rows, row => Assert.True(
            row.Count == table.Header.Count && row[^1].Split('`').Any(TestNames.IsName), $"{table.Place}: '{row[0]}' names no test")));
    }

    [Fact]
    public void Every_class_that_proves_a_guarantee_has_a_test_outside_the_soak()
    {
        var classes = Document.All.SelectMany(document => document.Tables()).Where(table => table.Header[^1] == "proved by")
            .SelectMany(table => table.Rows).SelectMany(row => row[^1].Split('`')).Where(TestNames.IsName).ToHashSet();
        var files = TestNames.Sources.Where(file => classes.Contains(Path.GetFileNameWithoutExtension(file))).ToList();
        Assert.NotEmpty(files);
        Assert.All(files, file => Assert.True(
            ShortTest().IsMatch(File.ReadAllText(file)), $"{file} has only soak tests. Give one the trait Tier.Proof."));
    }

    [GeneratedRegex(@"\[(Fact|Theory)\]|Tier\.Proof\)\]")]
    private static partial Regex ShortTest();

    [GeneratedRegex(@"^\*\*([^*]+)\.\*\* ")]
    private static partial Regex Guarantee();
}
