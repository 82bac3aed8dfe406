namespace Quicksilver.Core.Tests;

/// <summary>Goal: a time means what it says, and an ambiguous one is recognized. Method: examples.</summary>
public sealed class DurationTests
{
    [Theory]
    [InlineData("100ms", 100)]
    [InlineData("1h30m", 5_400_000)]
    [InlineData("1m1s1ms", 61_001)]
    [InlineData("3650d", 315_360_000_000)]
    public void Numbers_with_units_round_trip(string text, long milliseconds) =>
        Assert.Equal((TimeSpan.FromMilliseconds(milliseconds), text), (Durations.Parse(text), Durations.Format(TimeSpan.FromMilliseconds(milliseconds))));

    [Theory]
    [InlineData("1h30")]
    [InlineData("30m1h")]
    [InlineData("1s1s")]
    [InlineData("1M")]
    [InlineData("1,5s")]
    [InlineData("-Infinitys")]
    public void Other_forms_are_rejected(string text) => Assert.False(Durations.TryParseSetting(text, out _));

    [Theory]
    [InlineData("1", "1 day")]
    [InlineData("48:01:00", "48 days 1 hour")]
    [InlineData("24:00:00", "24 days")]
    [InlineData("00:30", "30 minutes")]
    [InlineData("23:59:59", null)]
    [InlineData("00:00:00.5", null)]
    [InlineData("7.00:00:00", null)]
    [InlineData("7d", null)]
    public void Ambiguous_forms_of_dotnet_are_explained(string text, string? meaning) => Assert.Equal(meaning, Durations.MeaningIfAmbiguous(text));
}
