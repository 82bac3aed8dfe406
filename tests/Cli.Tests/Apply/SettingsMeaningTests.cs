using System.Text;
using Quicksilver.Cli.Apply;
using Quicksilver.Cli.Import;

namespace Quicksilver.Cli.Tests.Apply;

/// <summary>Goal: a switch that was set by hand, and then in appsettings.json, is no drift. Method: the comparison of the planner.</summary>
public sealed class SettingsMeaningTests
{
    [Theory]
    [InlineData("false", "False", true)]
    [InlineData("TRUE", "True", true)]
    [InlineData("true", "False", false)]
    [InlineData("tea", "Tea", false)]
    public void Only_the_case_of_a_boolean_has_no_meaning(string stored, string inFile, bool isSame) => Assert.Equal(
        isSame,
        InputKind.Of(new(ImportFormat.AppSettings), isDirectory: false)
            .MeansTheSame("Shop/Open", Encoding.UTF8.GetBytes(stored), Encoding.UTF8.GetBytes(inFile)));
}
