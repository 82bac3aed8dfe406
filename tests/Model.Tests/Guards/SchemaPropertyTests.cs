using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Model.Tests;

/// <summary>
/// Goal: the schema guard evaluates values as the standard says, and feature level 3 as it always did. Method: seeded schemas and values, compared with
/// JsonSchema.Net, with the regular expressions of .NET, and with the recorded answers of the last build without feature level 4.
/// </summary>
public sealed class SchemaPropertyTests
{
    private const int Values = 12;

    private static string? ProblemOf(IValueSchema schema, string value, out int steps)
    {
        var work = Limits.MaxGuardWork;
        var problem = schema.ProblemOf(Encoding.UTF8.GetBytes(value), ref work);
        steps = Limits.MaxGuardWork - work;
        return problem;
    }

    [Theory]
    [InlineData(7)]
    [InlineData(2020)]
    public void Values_match_if_the_library_says_so(int draft) => CompareWithLibrary(draft, 400);

    [Theory(Explicit = true)]
    [InlineData(7)]
    [InlineData(2020)]
    public void Values_of_many_schemas_match_if_the_library_says_so(int draft) => CompareWithLibrary(draft, 10_000 * Math.Min(Soak.Rounds(1), 10));

    private static void CompareWithLibrary(int draft, int seeds)
    {
        var matches = 0;
        for (var seed = 0; seed < seeds; seed++)
        {
            var random = new RandomSchemas(seed, draft);
            var text = random.Schema();
            Assert.True(FullSchema.TryParse(text, out var schema, out var refusal), $"seed {seed}: {text}: {refusal}");
            Assert.IsType<FullSchema>(schema);
            using var document = JsonDocument.Parse(text);
            var oracle = Json.Schema.JsonSchema.Build(document.RootElement, new() { SchemaRegistry = new() });
            for (var i = 0; i < Values; i++)
            {
                var value = random.Value();
                using var json = JsonDocument.Parse(value);
                var problem = ProblemOf(schema, value, out _);
                Assert.True(oracle.Evaluate(json.RootElement).IsValid == (problem is null), $"seed {seed}: {value} {problem ?? "matches"}: {text}");
                matches += problem is null ? 1 : 0;
            }
        }

        Assert.InRange(matches, seeds * Values / 4, seeds * Values * 3 / 4);
    }

    [Fact]
    public void Patterns_are_found_if_a_backtracking_engine_finds_them()
    {
        for (var seed = 0; seed < 2_000; seed++)
        {
            var random = new RandomSchemas(seed, 2020);
            var text = random.Pattern(2);
            var (pattern, oracle) = (PatternReader.Read(text, new(100_000)), new Regex(text));
            for (var i = 0; i < Values; i++)
            {
                var (value, work) = (random.Text(), 100_000);
                Assert.True(oracle.IsMatch(value) == pattern.IsFoundIn(Encoding.ASCII.GetBytes(value), ref work), $"seed {seed}: {text} in '{value}'");
            }
        }
    }

    /// <summary>The hash is that of commit 56bad22, with its messages and its counts of work. It never changes.</summary>
    [Fact]
    public void Feature_level_3_answers_as_earlier_builds_and_level_4_agrees_with_it()
    {
        var answers = new StringBuilder();
        for (var seed = 0; seed < 1_000; seed++)
        {
            var random = new RandomSchemas(seed, 0);
            var row = Encoding.ASCII.GetBytes($"schema {random.Schema()}\n");
            GuardRule.TryParse(row, 3, out var before, out var refusal);
            answers.Append($"{refusal}\n");
            var after = GuardRule.OfStored(row, 4);
            for (var i = 0; before is not null && i < Values; i++)
            {
                var value = random.Value();
                var problem = ProblemOf(before.Schema!, value, out var steps);
                answers.Append($"{problem} {steps}\n");
                Assert.True((problem is null) == (ProblemOf(after!.Schema!, value, out var stepsAfter) is null), $"seed {seed}");
                Assert.True(problem is not null || stepsAfter <= steps, $"seed {seed}: {stepsAfter} steps instead of {steps}");
            }
        }

        Assert.Equal("a12f73c9fefaa3549f222dfb6d6bd724bc13a93f26fba6b7d26373d8fde78467", Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(answers.ToString()))));
    }
}
