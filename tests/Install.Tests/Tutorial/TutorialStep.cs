using System.Globalization;
using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests.Tutorial;

/// <summary>One block of the tutorial's numbered sections: a file to save, or commands to run.</summary>
/// <param name="Introduction">The paragraph above the block.</param>
/// <param name="File">The name under which the reader saves the block. Null if the block has commands.</param>
/// <param name="Output">What the last command prints. Null if the page does not show it.</param>
internal sealed partial record TutorialStep(DocumentBlock Block, string Introduction, string? File, string? Output)
{
    public static List<TutorialStep> Of(Document page)
    {
        List<TutorialStep> steps = [];
        foreach (var block in page.Blocks().Where(block => char.IsAsciiDigit(block.Heading[0])))
        {
            var fence = int.Parse(block.Place[(block.Place.LastIndexOf(':') + 1)..], CultureInfo.InvariantCulture);
            var above = page.Lines.Take(fence - 1).Last(line => line.Length > 0);
            if (block.Language == "sh")
            {
                steps.Add(new(block, above, File: null, Output: null));
            }
            else if (FileName().Match(above) is { Success: true } name)
            {
                steps.Add(new(block, above, name.Groups[1].Value, Output: null));
            }
            else
            {
                Assert.True(above == "```" && steps[^1].File is null, $"{block.Place} is neither a file nor the output of a command.");
                steps[^1] = steps[^1] with { Output = string.Join('\n', block.Lines) };
            }
        }

        return steps;
    }

    [GeneratedRegex(@"`(\w+\.\w+)`:$")]
    private static partial Regex FileName();
}
