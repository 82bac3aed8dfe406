using CsCheck;
using Quicksilver.FeatureManagement;
using Semver;

namespace Quicksilver.Configuration.Tests;

/// <summary>Goal: segments select the same versions as in 0.5. Method: random texts, compared with the library that 0.5 used.</summary>
public sealed class SemanticVersionTests
{
    private static readonly Gen<string> s_text = Gen.Select(
        OneOf("", "1", "v1.0", " V01.0.0", "1.0.0-", "1.0.0-rc.", "1.10"),
        OneOf("0", "1", "9", "10", "99999999999999999999", ".", ".", "-", "+", "a", "B", "v", " ", "\t", "_", "٣").Array[0, 4],
        (start, parts) => start + string.Concat(parts));

    [Fact]
    public void Versions_are_read_and_ordered_as_the_library_does() => Gen.Select(s_text, s_text).Sample(
        (one, other) =>
        {
            Assert.Equal(SemVersion.TryParse(one, SemVersionStyles.Any, out var first), SemanticVersion.Parse(one) is not null);
            if (first is not null && SemVersion.TryParse(other, SemVersionStyles.Any, out var second))
            {
                var order = SemanticVersion.Parse(one)!.CompareTo(SemanticVersion.Parse(other));
                Assert.Equal(Math.Sign(first.ComparePrecedenceTo(second)), Math.Sign(order));
            }
        },
        iter: 100_000);

    private static Gen<string> OneOf(params string[] texts) => Gen.Int[0, texts.Length - 1].Select(offset => texts[offset]);
}
