using Quicksilver.Testing;

namespace Quicksilver.Install.Tests.Tour;

/// <summary>The commands of the manual, with the addresses and waiting times of this run.</summary>
internal sealed class Manual
{
    private readonly List<(string Written, string Used)> _differences = [];

    /// <summary>Invariant: only addresses and waiting times differ from the pages. Earlier differences are applied first.</summary>
    public void Differ(string written, string used)
    {
        _differences.Add((written, used));
        TestContext.Current.TestOutputHelper!.WriteLine($"Differs from the manual: '{written}' is '{used}'");
    }

    public string Localize(string text) =>
        _differences.Aggregate(text, (result, one) => result.Replace(one.Written, one.Used, StringComparison.Ordinal));

    /// <summary>The first command of a page that contains a text.</summary>
    public string Command(string page, string part) =>
        Localize(Find(page, part).First(line => line.Contains(part, StringComparison.Ordinal)));

    /// <summary>All lines of the first block of a page that contains a text.</summary>
    public string[] Block(string page, string part) => [.. Find(page, part).Select(Localize)];

    private static IEnumerable<string> Find(string page, string part) =>
        Document.Read(page).Blocks().Where(block => block.Language is "sh" or "ini").Select(block => block.Commands())
            .FirstOrDefault(lines => lines.Any(line => line.Contains(part, StringComparison.Ordinal)))
        ?? throw new InvalidOperationException($"{page} has no command with '{part}'. Change the tour with the page.");
}
