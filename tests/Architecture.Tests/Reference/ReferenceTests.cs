using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests.Reference;

/// <summary>
/// Goal: the reference says what the code has. Method: each page of docs/reference is generated and compared with its file.
/// <c>QS_WRITE_GOLDEN=1</c> writes the files instead.
/// </summary>
public sealed class ReferenceTests
{
    private const string Command = "QS_WRITE_GOLDEN=1 ./test.sh Architecture ReferenceTests";

    private static readonly Dictionary<string, Func<Page>> s_pages = new()
    {
        ["qs"] = CommandPage.Write, ["settings"] = SettingPage.Write, ["options"] = OptionPage.WriteOptions,
        ["errors"] = OptionPage.WriteErrors, ["metrics"] = SourcePage.WriteMetrics, ["log-messages"] = SourcePage.WriteLogMessages,
    };

    public static TheoryData<string> Pages => [.. s_pages.Keys];

    [Theory]
    [MemberData(nameof(Pages))]
    public void The_page_is_what_the_code_generates(string name)
    {
        var path = Repository.PathOf("docs", "reference", $"{name}.md");
        var text = $"<!-- Generated from the code. Do not edit; run {Command} -->\n\n{s_pages[name]()}";
        if (Environment.GetEnvironmentVariable("QS_WRITE_GOLDEN") == "1")
        {
            File.WriteAllText(path, text);
        }

        Assert.True(File.Exists(path) && File.ReadAllText(path) == text, $"docs/reference/{name}.md is stale. Run: {Command}");
    }
}
